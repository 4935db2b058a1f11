package term

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// Consent holds the flags that replace a confirmation.
type Consent struct {
	Yes  bool
	name string
}

// Register adds --yes and --confirm to a command.
func (c *Consent) Register(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&c.Yes, "yes", "y", false, "skip the confirmation")
	cmd.Flags().StringVar(&c.name, "confirm", "", "answer the confirmation prompt with this name")
}

// Expand lets --confirm name an object by the shortened id that the user has typed for it.
func (c *Consent) Expand(typed, id string) {
	if c.name == typed {
		c.name = id
	}
}

// Confirm makes the user type the name of the object that an action affects, unless the flags
// say that it is not needed. Each warning is a line before the question.
func (a *App) Confirm(c Consent, name, action string, warning ...string) error {
	switch {
	case c.Yes || c.name == name:
		return nil
	case c.name != "":
		return Usage("--confirm %q: the name is %q", c.name, name)
	}
	if !a.CanAsk() {
		return Usage("%s needs --yes without a terminal", action)
	}
	return askName(untilInterrupted{a.In, a.interrupted}, a.Err, name, warning)
}

// errUnconfirmed is the error of a user who did not type the name.
var errUnconfirmed = errors.New("not confirmed: nothing was done")

func askName(in io.Reader, out *Screen, name string, warning []string) error {
	out.write(joinLines(warning))
	out.Printf(" Type %s to continue: ", name)
	answer, err := readAnswer(in, out)
	switch {
	case err != nil || answer == name:
		return err
	case isYes(answer):
		return Exit(ExitUsage, fmt.Errorf("%w; repeat the command, and type %s instead of %q", errUnconfirmed, name, answer))
	}
	return Exit(ExitUsage, errUnconfirmed)
}

func isYes(answer string) bool {
	return strings.EqualFold(answer, "y") || strings.EqualFold(answer, "yes")
}

// Offer asks whether to do an optional step that destroys nothing. --yes accepts it. Without a
// terminal, it is declined.
func (a *App) Offer(c Consent, question string) (accepted bool, err error) {
	if c.Yes || !a.CanAsk() {
		return c.Yes, nil
	}
	a.Err.Printf("%s [y/N]: ", question)
	answer, err := readAnswer(untilInterrupted{a.In, a.interrupted}, a.Err)
	if errors.Is(err, errUnconfirmed) { // earlier steps may have done something
		return false, Exit(ExitUsage, errors.New("interrupted"))
	}
	return isYes(answer), err
}

func readAnswer(in io.Reader, out *Screen) (string, error) {
	answer, err := bufio.NewReader(in).ReadString('\n')
	if errors.Is(err, errUnconfirmed) {
		out.Blank()
		return "", Exit(ExitUsage, err)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", fmt.Errorf("read the confirmation: %w", err)
	}
	return strings.TrimSpace(answer), nil
}

// untilInterrupted is an input that ends with an interrupt, so that one Ctrl-C answers no.
type untilInterrupted struct {
	in          io.Reader
	interrupted <-chan struct{}
}

// Read implements [io.Reader]. The read of a terminal cannot be cancelled, so after an
// interrupt it ends with the process.
func (u untilInterrupted) Read(p []byte) (int, error) {
	typed, ended := make([]byte, len(p)), make(chan error, 1)
	go func() {
		n, err := u.in.Read(typed)
		typed = typed[:n]
		ended <- err
	}()
	select {
	case err := <-ended:
		return copy(p, typed), err
	case <-u.interrupted:
		return 0, errUnconfirmed
	}
}

// CanAsk reports whether a person can answer a question.
func (a *App) CanAsk() bool {
	_, ok := terminal(a.In)
	return ok
}
