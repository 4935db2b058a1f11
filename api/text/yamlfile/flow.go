package yamlfile

import "github.com/goccy/go-yaml/token"

// joinAddresses repairs texts with a colon in a list, such as the address in
// {join: [192.0.2.7:9778]}. In YAML a colon separates a key from its value only before a
// space. But within braces, the library splits the text at every colon.
func joinAddresses(tokens token.Tokens) (joined token.Tokens) {
	var open []token.Type // the brackets and braces around the token
	for i := 0; i < len(tokens); i++ {
		t := tokens[i]
		switch t.Type { //nolint:exhaustive // the others open and close nothing
		case token.SequenceStartType, token.MappingStartType:
			open = append(open, t.Type)
		case token.SequenceEndType, token.MappingEndType:
			open = open[:max(len(open)-1, 0)]
		}
		inList := len(open) > 0 && open[len(open)-1] == token.SequenceStartType
		if inList && i+2 < len(tokens) && tokens[i+1].Type == token.MappingValueType && touch(t, tokens[i+1]) && touch(tokens[i+1], tokens[i+2]) {
			end := tokens[i+2]
			t = token.String(t.Value+":"+end.Value, t.Origin+":"+end.Origin, t.Position)
			i += 2
		}
		joined.Add(t)
	}
	return joined
}

// touch reports whether two tokens are parts of one text, without quotes or a space.
func touch(t, next *token.Token) bool {
	plain := func(t *token.Token) bool {
		return t.Indicator == token.NotIndicator || t.Type == token.MappingValueType
	}
	return plain(t) && plain(next) && t.Position.Line == next.Position.Line && t.Position.Column+len([]rune(t.Value)) == next.Position.Column
}
