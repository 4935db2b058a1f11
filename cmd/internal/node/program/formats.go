package program

import (
	"encoding/hex"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
)

// formatsDir lists the further kinds of programs that Linux starts, such as those for an emulator.
const formatsDir = "/proc/sys/fs/binfmt_misc"

// registered reports whether one of these kinds fits a program, by its extension or its first bytes.
func registered(formats fs.FS, path string, head []byte) bool {
	entries, _ := fs.ReadDir(formats, ".") // most machines have no such list
	for _, entry := range entries {
		text, _ := fs.ReadFile(formats, entry.Name())
		format := map[string]string{}
		for line := range strings.Lines(string(text)) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			format[key] = value
		}
		extension, byName := format["extension"]
		if _, enabled := format["enabled"]; enabled && (byName && extension == filepath.Ext(path) || hasMagic(head, format)) {
			return true
		}
	}
	return false
}

func hasMagic(head []byte, format map[string]string) bool {
	offset, err := strconv.Atoi(format["offset"])
	magic, _ := hex.DecodeString(format["magic"])
	mask, _ := hex.DecodeString(format["mask"] + strings.Repeat("ff", len(magic)))
	if err != nil || offset+len(magic) > len(head) {
		return false
	}
	for i, b := range magic {
		if (head[offset+i]^b)&mask[i] != 0 {
			return false
		}
	}
	return true
}
