// Package spelling finds the word that a person has mistyped.
package spelling

// Nearest returns the known word that is spelled most like typed, or "" if none is close.
// Of several, it returns the first.
func Nearest(typed string, known []string) string {
	nearest := ""
	allowed := 1 + len(typed)/5
	for _, word := range known {
		if len(typed) > len(word)+allowed {
			continue // this also bounds the work for a long text
		}
		if count := edits(typed, word); count <= allowed {
			nearest = word
			allowed = count - 1
		}
	}
	return nearest
}

// edits returns how many characters must be added, removed, replaced or swapped with their neighbour to make y of x.
func edits(x, y string) int {
	count := make([][]int, len(x)+1) // count[i][j] is the result for x[:i] and y[:j]
	for i := range count {
		count[i] = make([]int, len(y)+1)
		for j := range count[i] {
			if i == 0 || j == 0 {
				count[i][j] = i + j
				continue
			}
			replaced := count[i-1][j-1]
			if x[i-1] != y[j-1] {
				replaced++
			}
			count[i][j] = min(replaced, count[i-1][j]+1, count[i][j-1]+1)
			if i > 1 && j > 1 && x[i-1] == y[j-2] && x[i-2] == y[j-1] {
				count[i][j] = min(count[i][j], count[i-2][j-2]+1)
			}
		}
	}
	return count[len(x)][len(y)]
}
