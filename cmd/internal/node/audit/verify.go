package audit

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// Report is the result of [Verify].
type Report struct {
	Files    int       `json:"files"`
	Records  int       `json:"records"`
	First    uint64    `json:"first"`     // number of the first record; earlier files may have been removed
	Last     uint64    `json:"last"`      // number of the last record
	LastHash string    `json:"last_hash"` // the node's log must name no later record
	Dropped  uint64    `json:"dropped"`   // decisions that the node could not write
	Problems []Problem `json:"problems"`

	// Unclean has the numbers of the records that follow a crash. Unclosed says that the node has
	// crashed after the last record. At these places, records may be missing.
	Unclean  []uint64 `json:"unclean,omitempty"`
	Unclosed bool     `json:"unclosed,omitempty"`
}

// Problem is a place where the records are not as the node wrote them.
type Problem struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Message string `json:"message"`
}

// String returns file:line: message.
func (p Problem) String() string { return fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Message) }

// recorded returns the audit files of a directory. One without any is an error: it would look
// like a node without requests.
func recorded(dir string) ([]string, error) {
	files, err := Files(dir)
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("audit log: no file %s in %s", pattern, dir)
	}
	return files, err
}

// Verify reads all audit files of a directory, and reports each place where a record was
// removed, changed or moved.
func Verify(dir string) (Report, error) {
	report := Report{Problems: []Problem{}}
	files, err := recorded(dir)
	if err != nil {
		return report, err
	}
	v := verifier{Report: &report}
	for _, path := range files {
		v.begin(path)
		err = errors.Join(err, read(path, v.line))
	}
	report.Files = len(files)
	report.Unclosed = abandoned(dir)
	return report, err
}

// link is a record that the next one may follow.
type link struct {
	number uint64
	hash   string // "": not readable any more
}

// verifier compares each record with the one before it.
type verifier struct {
	*Report

	file string
	at   int

	// after holds the records that the next one may follow. After a changed line, these are
	// that line and the one before it: a node that starts continues after the last line
	// that is whole.
	after []link
}

// begin prepares for the lines of a file.
func (v *verifier) begin(path string) {
	v.file = filepath.Base(path)
	v.at = 0
	if v.after != nil {
		return
	}
	if first := firstOf(path); first > 0 {
		v.after = []link{{number: first - 1}}
	}
}

func (v *verifier) line(text []byte) {
	v.at++
	v.Records++

	r, err := parse(text)
	if err != nil {
		number := uint64(1)
		if len(v.after) > 0 {
			number += v.after[len(v.after)-1].number
		}
		v.problem("record %d was changed: %v", number, err)
		v.after = append(v.after, link{number: number, hash: r.Hash})
		return
	}

	if !slices.ContainsFunc(v.after, r.follows) {
		v.problem("%s", misplaced(r, v.after))
	}

	if v.First == 0 {
		v.First = r.Number
	}
	if r.Unclean() {
		v.Unclean = append(v.Unclean, r.Number)
	}
	v.Last = r.Number
	v.LastHash = r.Hash
	v.Dropped += r.Dropped
	v.after = []link{{number: r.Number, hash: r.Hash}}
}

func (v *verifier) problem(format string, args ...any) {
	v.Problems = append(v.Problems, Problem{File: v.file, Line: v.at, Message: fmt.Sprintf(format, args...)})
}

// follows reports whether r is the record after l.
func (r Record) follows(l link) bool {
	return r.Number == l.number+1 && (l.hash == "" || r.Previous == l.hash) && (l.number > 0 || r.Previous == "") //mutant:forged-record-accepted
}

// misplaced says what is wrong with a record that follows none of the given ones.
func misplaced(r Record, after []link) string {
	if len(after) == 0 {
		return fmt.Sprintf("record %d is in a file with another name than it got", r.Number)
	}
	expected := after[len(after)-1].number + 1
	switch {
	case r.Number == expected+1:
		return fmt.Sprintf("record %d is missing before record %d", expected, r.Number)
	case r.Number > expected:
		return fmt.Sprintf("records %d to %d are missing before record %d", expected, r.Number-1, r.Number)
	case r.Number < expected:
		return fmt.Sprintf("record %d stands after record %d", r.Number, expected-1)
	}
	return fmt.Sprintf("record %d was replaced: record %d names another hash", expected-1, r.Number)
}

// read calls do with each line of a file. It ignores a last line without an end: the node
// is writing it, or has crashed. The line is valid only during the call.
func read(path string, do func(line []byte)) error {
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("audit log: %w", err)
	}
	defer func() { _ = file.Close() }() // it was only read
	lines := bufio.NewReaderSize(file, maxLine)
	for {
		line, err := nextLine(lines, file)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("audit log: %w", err)
		}
		if err := checkVersion(line); err != nil {
			return fmt.Errorf("audit log: %s: %w", path, err)
		}
		do(bytes.TrimSuffix(line, []byte("\n")))
	}
}

// nextLine returns a line with its end. Of a longer line than maxLine it returns that many
// bytes, which [parse] refuses, so that the records after a damaged place are still checked.
func nextLine(lines *bufio.Reader, file *os.File) ([]byte, error) {
	line, err := lines.ReadSlice('\n')
	if !errors.Is(err, bufio.ErrBufferFull) {
		return line, err
	}
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() { // the line of a device may have no end
		return nil, fmt.Errorf("%s: a line is longer than %d bytes, which is the limit", file.Name(), maxLine)
	}
	line = bytes.Clone(line)
	for errors.Is(err, bufio.ErrBufferFull) {
		_, err = lines.ReadSlice('\n')
	}
	return line, err
}

// Tail returns the last records of a file or of all files in a directory, the oldest
// first, and at most the given number. It includes records that were changed.
func Tail(path string, most int) (last []Record, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("audit log: %w", err)
	}

	files := []string{path}
	if info.IsDir() {
		if files, err = recorded(path); err != nil {
			return nil, err
		}
	}

	for _, path := range slices.Backward(files) {
		records, err := tailOf(path, most-len(last))
		if err != nil {
			return nil, err
		}
		last = append(records, last...)
		if len(last) == most {
			break
		}
	}

	if len(last) == 0 && !info.IsDir() && info.Size() > 0 {
		return nil, fmt.Errorf("%s has no audit records: name audit.directory of the node, or the directory audit in its data_dir", path)
	}
	return last, nil
}

func tailOf(path string, most int) (last []Record, err error) {
	err = read(path, func(line []byte) {
		if r, err := parse(line); err == nil || errors.Is(err, errChanged) {
			last = append(last, r)
		}
		if len(last) > 2*most { // so that a large file takes little memory
			last = slices.Clone(last[len(last)-most:])
		}
	})
	return last[max(0, len(last)-most):], err
}
