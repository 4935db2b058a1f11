package cinderconf

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	// maxDepth bounds a chain of references.
	maxDepth = 32
	// maxWork bounds the text that references and [backend_defaults] multiply, in bytes.
	maxWork = 2 * MaxSize
	// optionWork is the least that reading one option counts towards maxWork.
	optionWork = 64
)

// reference matches $$, $name and ${name}. Any other $ is an ordinary character.
var reference = regexp.MustCompile(`\$(?:\$|([A-Za-z_][\w.]*)|\{([A-Za-z_][\w.]*)\})`)

// value is the text of an option, with other options put in.
type value struct {
	plain    string   // what Cinder's code gets; an unresolved reference is as it was typed
	template string   // the same for a reader that resolves references, with \$ for a dollar sign
	secrets  []string // the credentials that references have put in
}

// resolver builds one value.
type resolver struct {
	*converter
	option          *option // whose value is built
	plain, template strings.Builder
	result          value
}

// resolve returns the value of one assignment to an option. If it cannot, the conversion fails.
func (c *converter) resolve(o *option, a *assignment) value {
	r := resolver{converter: c, option: o}
	r.expand(o, a, 0)
	r.result.plain = r.plain.String()
	r.result.template = r.template.String()
	return r.result
}

// expand appends the text of an assignment, with its references replaced by their values.
func (r *resolver) expand(o *option, a *assignment, depth int) {
	if r.err != nil {
		return
	}

	o.used = true
	text := strings.ReplaceAll(a.text(), `\$`, "$$")
	r.work += len(text) + optionWork
	if depth > maxDepth {
		r.fail("%s: its references form a circle, or a chain of more than %d", r.option, maxDepth)
	}
	if r.work > maxWork {
		r.fail("%s: with references and [backend_defaults] put in, the options have more than %d MiB",
			r.option, maxWork>>20)
	}

	for r.err == nil {
		at := reference.FindStringIndex(text)
		if at == nil {
			break
		}
		r.write(text[:at[0]])
		typed := text[at[0]:at[1]]
		text = text[at[1]:]
		resolved := r.expandReference(o, typed, depth)
		if resolved {
			continue
		}

		// Keep an unresolved reference, for which the driver may have a default.
		r.plain.WriteString(typed)
		if depth > 0 || strings.HasPrefix(text, "$") { // what follows may look like more of the name
			typed = "${" + strings.Trim(typed, "${}") + "}"
		}
		r.template.WriteString(typed)
	}
	r.write(text)
}

// write appends text that has no references.
func (r *resolver) write(text string) {
	r.plain.WriteString(text)
	r.template.WriteString(strings.ReplaceAll(text, "$", `\$`))
}

// expandReference appends the value of one match of [reference], which is in the option from. It returns
// false if the reference stays unresolved.
func (r *resolver) expandReference(from *option, typed string, depth int) bool {
	if typed == "$$" {
		r.write("$")
		return true
	}
	name := strings.Trim(typed, "${}")
	target := r.target(from, name)
	if target == nil {
		return r.warnUnresolved(from, name)
	}
	start := r.plain.Len()
	r.expand(target, target.last(), depth+1)
	if added := r.plain.String()[start:]; r.err == nil && isSecret(target.name, added) {
		r.result.secrets = append(r.result.secrets, added)
	}
	return true
}

// target returns the option that a name refers to, or nil.
func (r *resolver) target(from *option, name string) *option {
	if group, rest, dotted := strings.Cut(name, "."); dotted {
		return r.all.find(group).options[rest]
	}
	if own := from.section.options[name]; own != nil && own != from {
		return own
	}
	return r.all.find(commonSection).options[name]
}

// warnUnresolved warns of a reference without a target, and reports whether it stands for nothing. The
// warnings do not show the name, which may be the end of a password.
func (r *resolver) warnUnresolved(from *option, name string) (empty bool) {
	r.work += optionWork
	if from.section.name != commonSection && from.name != name && r.all.find(defaultsSection).options[name] != nil {
		r.warn("%s refers to an option of [backend_defaults], for which Cinder puts in nothing", r.option)
		return true
	}
	switch {
	case takesDollarLiterally(r.option.name):
		r.warn("%s refers to an option that no file sets: the $ is kept as a character, so check the value", r.option)
	case !slices.Contains([]string{"state_path", "my_ip", "host", "pybasedir"}, name): // Cinder has defaults for them
		r.warn("%s refers to an option that no file sets: "+
			"check that Cinder has a default for it, or write $$ for a dollar sign", r.option)
	}
	return false
}

// setting returns the value of the first of names that a section sets, or "". It is for the
// options that Lockstep reads itself.
func (c *converter) setting(s *section, names ...string) string {
	for _, name := range names {
		o := s.options[name]
		if o == nil {
			continue
		}
		v := c.resolve(o, o.last())

		// A value that appears in the output must not contain a credential.
		isCredentialLabel := name == "application_credential_id" || name == "application_credential_name"
		shown := !takesDollarLiterally(name) || isCredentialLabel
		secretInNextLines := len(o.last().lines) > 1 && isSecret(name, v.plain)
		if shown && (len(v.secrets) > 0 || secretInNextLines) {
			c.fail("%s holds a credential, through a reference or an indented line: write its value on one line", o)
			return ""
		}
		if v.plain != "" {
			return v.plain
		}
	}
	return ""
}

// String names an option and its last line for a message.
func (o *option) String() string {
	if !optionName.MatchString(o.name) {
		return o.last().String()
	}
	return fmt.Sprintf("%s: %s", o.last().place, o.name)
}
