// Package userfile reads the files that a user names. It bounds their size, and undoes what
// editors and other systems do to a text.
package userfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// MaxText bounds a file that people edit, such as a configuration, in bytes.
const MaxText = 1 << 20

// Read returns the content of a file of at most limit bytes.
func Read(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // reading leaves nothing to flush
	return ReadOpen(f, limit)
}

// ReadOpen is [Read] for an open file. It refuses a regular file by its size, without
// reading it. It stops reading a pipe or a device at the limit.
func ReadOpen(f *os.File, limit int64) ([]byte, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() <= limit {
		content := bytes.NewBuffer(make([]byte, 0, info.Size()+bytes.MinRead))
		n, err := content.ReadFrom(io.LimitReader(f, limit+1))
		if err != nil {
			return nil, err
		}
		if n <= limit {
			return content.Bytes(), nil
		}
	}
	return nil, fmt.Errorf("%s: larger than %d bytes, which is the limit for such a file", f.Name(), limit)
}
