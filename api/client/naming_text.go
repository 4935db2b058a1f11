package client

import (
	"slices"
	"strings"
)

// NameSites replaces the ID of the primary site in a message about the cluster. Drivers and the Raft log
// know only IDs, and their messages may be older than the name.
func (n Naming) NameSites(message string) string {
	if !strings.Contains(message, primary) {
		return message
	}

	var named []string
	inCommand := false
	words := strings.Split(message, " ")
	for i, word := range words {
		inCommand = inCommand || strings.TrimLeft(word, "`'\"(") == "lockstep"
		previous := wordAt(words, i-1)

		switch {
		case !isPrimaryID(previous, word, wordAt(words, i+1)):
		case inCommand || strings.Contains(word, `"`) || n.PrimaryName != "":
			word = strings.Replace(word, primary, n.SiteLabel(primary), 1)
		case previous == "site":
			named[i-1] = strings.Replace(named[i-1], "site", "the primary", 1)
			word = strings.Replace(word, primary, "site", 1)
		case slices.Contains([]string{"", "at", "on", "to", "from", "of"}, previous):
			word = strings.Replace(word, primary, unnamedPrimary, 1)
		}

		named = append(named, word)
		inCommand = inCommand && strings.TrimRight(word, "`;,") == word
	}
	return strings.Join(named, " ")
}

// wordAt returns a word without an opening parenthesis, or "" outside the list.
func wordAt(words []string, i int) string {
	if i < 0 || i >= len(words) {
		return ""
	}
	return strings.TrimPrefix(words[i], "(")
}

// isPrimaryID tells the site from the English word, and from other objects that are called "default".
func isPrimaryID(previous, word, next string) bool {
	if strings.Trim(word, "`\"(),;:.") != primary || word == "(default:" {
		return false
	}
	otherBefore := []string{
		"by", "the", "a", "its", "no", "project", "domain", "volume", "instance", "group", "type", "pool", "zone", "network",
		"policy", "arm", "pause", "set", "show", "remove", "store", "schedule",
	}
	otherAfter := []string{"type", "volume", "value"}
	return !slices.Contains(otherBefore, strings.ToLower(previous)) && (word != primary || !slices.Contains(otherAfter, next))
}
