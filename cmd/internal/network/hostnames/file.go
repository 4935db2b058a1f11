package hostnames

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
)

// file is the path of the saved answers. It is a cache: a node starts without it, and earlier
// releases ignore it.
type file string

func fileIn(dataDir string) file { return file(filepath.Join(dataDir, "hostnames.json")) }

func (f file) read() (answers, error) {
	content, err := userfile.Read(string(f), userfile.MaxText)
	if errors.Is(err, fs.ErrNotExist) {
		return answers{}, nil
	} else if err != nil {
		return nil, err
	}
	var saved answers
	if err := json.Unmarshal(content, &saved); err != nil {
		return nil, fmt.Errorf("%s: %w", f, err)
	}
	return saved, nil
}

func (f file) write(all answers) error {
	content, err := json.Marshal(all)
	if err != nil {
		return fmt.Errorf("%s: %w", f, err)
	}
	return atomicfile.Write(string(f), content)
}
