package testdata

// A is none.
type A int

const (
	word    = "nobody"
	message = "nobody leads"
	table   = "a string may hold a table of more than forty words, or join several sentences, and so the command must not count its words: a b c d e f g h i j k l m n o p q r s t u v w x y z 0 1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7 8 9 0"
)
