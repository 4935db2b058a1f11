// Package explain turns the refusals of the state machine, and the findings of a preflight,
// into sentences for people. The state machine replicates only facts, so a sentence can change
// from one release to the next.
package explain

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Error returns the sentence for the refusal or the preflight's reason in err, or else the
// text of err. It returns an empty string for nil. It shows sites by their IDs.
func Error(err error) string { return NamedError(err, IDs{}) }

// NamedError is [Error] with the names of a cluster's sites.
func NamedError(err error, n Naming) string {
	if err == nil {
		return ""
	}
	if r, ok := errors.AsType[*fsm.Refusal](err); ok {
		return NamedRefusal(r, n)
	}
	if e, ok := errors.AsType[*preflight.ReachError](err); ok {
		return unreached(e, n)
	}
	if o, ok := errors.AsType[preflight.Blocker](err); ok {
		return blockerSentence(o)
	}
	return err.Error()
}

// Refusal returns the sentence for a refusal, or an empty string for nil. It shows sites by their IDs.
func Refusal(r *fsm.Refusal) string { return NamedRefusal(r, IDs{}) }

// NamedRefusal is [Refusal] with the names of a cluster's sites.
func NamedRefusal(r *fsm.Refusal, n Naming) string {
	if r == nil {
		return ""
	}
	if r.Message != "" {
		return r.Message
	}

	sentence, ok := sentences[r.Reason]
	if !ok {
		return r.Error() // a newer release gave this reason
	}
	if r.Reason == fsm.VolumeBlocked && OnlyRollback(strings.Split(fact(r, "2"), ",")) {
		sentence = rollingBack
	}

	// Replace each {name} with its fact. A name in double quotes becomes a quoted string.
	text := named.ReplaceAllStringFunc(sentence, func(name string) string {
		if inner, quoted := strings.CutPrefix(name, `"`); quoted {
			return strconv.Quote(namedFact(r, strings.Trim(inner, `{}"`), n))
		}
		return namedFact(r, strings.Trim(name, "{}"), n)
	})

	if r.Cause != nil {
		text += ": " + NamedRefusal(r.Cause, n)
	}
	return text
}

// named matches the name of a fact in a sentence, with its double quotes.
var named = regexp.MustCompile(`"\{[^}]+\}"|\{[^}]+\}`)

// namedFact returns a fact. If the sentence marks it as a site, as in {value label}, it returns the site's name.
func namedFact(r *fsm.Refusal, name string, n Naming) string {
	site, form, _ := strings.Cut(name, " ")
	switch form {
	case "label":
		return n.SiteLabel(fact(r, site))
	case "name":
		return n.SiteName(fact(r, site))
	case "phrase":
		return n.SitePhrase(fact(r, site))
	case "labels":
		var labelled fsm.Refusal
		for _, id := range r.Allowed {
			labelled.Allowed = append(labelled.Allowed, n.SiteLabel(id))
		}
		return fact(&labelled, site)
	}
	return fact(r, name)
}

func fact(r *fsm.Refusal, name string) string {
	switch name {
	case "field":
		return r.Field
	case "value":
		return r.Value
	case "code":
		return r.Code.Error()
	case "any":
		return strings.Join(r.Allowed, " or ")
	case "allowed":
		quoted := make([]string, len(r.Allowed))
		for i, v := range r.Allowed {
			quoted[i] = strconv.Quote(v)
		}
		return strings.Join(quoted, ", ")
	}

	// Any other name is the number of an argument, from 1. It may be followed by a noun to count, by "causes" or
	// "condition", or by "..." for a list of all arguments from that one on.
	number, noun, _ := strings.Cut(name, " ")
	number, list := strings.CutSuffix(number, "...")
	n, err := strconv.Atoi(number)
	switch {
	case err != nil || n < 1 || n > len(r.Args):
		return ""
	case noun == "condition":
		return ConditionPhrase(fsm.Condition(r.Args[n-1]))
	case noun == "causes":
		return BlockCauses(strings.Split(r.Args[n-1], ","))
	case list:
		return "['" + strings.Join(r.Args[n-1:], "', '") + "']"
	case noun != "" && r.Args[n-1] != "1":
		return r.Args[n-1] + " " + noun + "s"
	case noun != "":
		return "1 " + noun
	}
	return r.Args[n-1]
}

// Count formats a number with a noun that takes an s in the plural.
func Count[N int | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Names lists the names that a text has room for, and counts the rest of a total, as in "a, b and 3 more".
func Names[N int | uint64](named []string, total N) string {
	list := strings.Join(named, ", ")
	if shown := N(len(named)); total > shown {
		list += fmt.Sprintf(" and %d more", total-shown)
	}
	return list
}

// agree returns the form of a verb that agrees with a number.
func agree(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}

// subject returns a number with its verb, as in "1 stays" and "2 stay".
func subject(n int, singular, plural string) string {
	return fmt.Sprintf("%d %s", n, agree(n, singular, plural))
}
