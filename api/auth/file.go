package auth

// ReadFile returns the content of a file. It fails if other users could change the file,
// because they could then grant themselves access.
type ReadFile func(path string) ([]byte, error)
