package term

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/lockstep-storage/lockstep/api/text/visible"
)

// Screen is a stream that a person may read. It makes control and direction characters
// visible, and only the program can end a line. It is no [io.Writer], so code that prints
// past it does not compile. Several goroutines may print at once.
type Screen struct {
	w       io.Writer
	columns int // of the terminal that w collects a page for; otherwise 0

	mu  sync.Mutex
	err error
}

// NewScreen returns the screen that writes to w.
func NewScreen(w io.Writer) *Screen { return &Screen{w: w} }

// Printf is like [fmt.Printf]. Only the line breaks of format end a line.
func (s *Screen) Printf(format string, args ...any) {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the callers
	}
	values := make([]any, len(args))
	for i, arg := range args {
		values[i] = value{arg}
	}
	s.write(joinLines(strings.Split(fmt.Sprintf(format, values...), "\n")))
}

// value is an argument of Printf.
type value struct{ of any }

// Format implements [fmt.Formatter].
func (v value) Format(f fmt.State, verb rune) {
	fmt.Fprint(f, visible.Text(fmt.Sprintf(fmt.FormatString(f, verb), v.of)))
}

// Line prints each text as one line.
func (s *Screen) Line(texts ...string) { s.write(joinLines(texts) + "\n") }

// Blank prints an empty line.
func (s *Screen) Blank() { s.Line("") }

// Say prints a sentence. On a terminal, it breaks the line between words.
func (s *Screen) Say(text string) { s.Line(Wrap(visible.Text(text), s.width())...) }

// JSON prints an encoded document, and ends the line.
func (s *Screen) JSON(encoded []byte) {
	s.write(strings.TrimSpace(string(visible.JSON(encoded))) + "\n")
}

// Raw returns the stream itself, for the content of a file or the output of another program.
func (s *Screen) Raw() io.Writer { return s.w }

// Failure returns the error of the first write that has failed.
func (s *Screen) Failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// IsTerminal reports whether the screen is a terminal, and not a file or a pipe.
func (s *Screen) IsTerminal() bool { return s.width() > 0 }

// width returns the columns of a terminal, and 0 for other streams.
func (s *Screen) width() int {
	fd, ok := terminal(s.w)
	if !ok {
		return s.columns
	}
	width, _, err := term.GetSize(fd)
	if err != nil || width < 20 {
		return 80
	}
	return width
}

func (s *Screen) write(escaped string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := io.WriteString(s.w, escaped); s.err == nil {
		s.err = err
	}
}

// joinLines escapes texts, and puts a line break between them.
func joinLines(texts []string) string {
	lines := make([]string, len(texts))
	for i, text := range texts {
		lines[i] = visible.Text(text)
	}
	return strings.Join(lines, "\n")
}

// terminal returns the file descriptor of a stream, and whether it is a terminal.
func terminal(stream any) (fd int, ok bool) {
	f, isFile := stream.(*os.File)
	if !isFile {
		return 0, false
	}
	return int(f.Fd()), term.IsTerminal(int(f.Fd()))
}

// Wrap breaks text between words into lines of at most width characters. A width of 0 breaks
// nothing.
func Wrap(text string, width int) []string {
	if width == 0 || utf8.RuneCountInString(text) <= width {
		return []string{text}
	}
	var lines []string
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && utf8.RuneCountInString(line+" "+word) > width {
			lines, line = append(lines, line), ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return append(lines, line)
}
