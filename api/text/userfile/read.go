// Package userfile reads the files that a user names. It bounds their size, and undoes what
// editors and other systems do to a text.
package userfile

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// MaxText bounds a file that people edit, such as a configuration, in bytes.
const MaxText = 1 << 20

// SizeError says that a file is beyond its limit.
type SizeError struct {
	Name  string
	Limit int64 // in bytes
}

// Error names the file and the limit.
func (e *SizeError) Error() string {
	return fmt.Sprintf("%s: larger than %d bytes, which is the limit for such a file", e.Name, e.Limit)
}

// Read returns the content of a file of at most limit bytes, or else a [SizeError].
func Read(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // reading leaves nothing to flush
	return ReadStream(path, f, limit)
}

// ReadStream is [Read] for an open file or standard input. It refuses a regular file by its size,
// without reading it. It stops reading a pipe or a device at the limit. The name is for the error.
func ReadStream(name string, r io.Reader, limit int64) ([]byte, error) {
	var size int64
	if f, ok := r.(fs.File); ok {
		info, err := f.Stat()
		if err != nil {
			return nil, err
		}
		size = info.Size()
	}
	if size <= limit {
		content, err := readAll(io.LimitReader(r, limit+1), size)
		if err != nil {
			return nil, err
		}
		if int64(len(content)) <= limit {
			return content, nil
		}
	}
	return nil, &SizeError{Name: name, Limit: limit}
}

// readAll allocates once if the size is known, which is 0 otherwise.
func readAll(r io.Reader, size int64) ([]byte, error) {
	if size == 0 {
		return io.ReadAll(r) // a buffer would double its memory for the byte beyond the limit
	}
	content := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	_, err := content.ReadFrom(r)
	return content.Bytes(), err
}
