package verify

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// spy looks for the secrets of a driver's options in its log and in its command lines.
type spy struct {
	secrets map[string]string // secret values, with the names of their options

	mu   sync.Mutex
	leak error // the first one
}

// Write implements [io.Writer], for the log.
func (s *spy) Write(line []byte) (int, error) {
	s.note("the log", s.optionIn(line))
	return len(line), nil
}

// optionIn returns the name of an option whose secret is in text, or "".
func (s *spy) optionIn(text []byte) string {
	for secret, name := range s.secrets {
		if bytes.Contains(text, []byte(secret)) {
			return name
		}
	}
	return ""
}

func (s *spy) note(where, option string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if option != "" && s.leak == nil {
		s.leak = fmt.Errorf("%s has the value of option %s", where, option)
	}
}

// watch reads the command lines ten times a second, until stop is called. It may miss a
// program that ends sooner.
func (s *spy) watch(ctx context.Context, lock string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		ticker := time.NewTicker(100 * time.Millisecond)
		defer ticker.Stop()
		for len(s.secrets) > 0 {
			select {
			case <-ticker.C:
				s.readCommands(lock)
			case <-ctx.Done():
				return
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}

// readCommands reads the command lines of the driver's processes: those that hold its lock,
// and the others of their groups.
func (s *spy) readCommands(lock string) {
	// With the file's name in the pattern, Glob would list the directory of every process.
	dirs, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, dir := range dirs {
		line, err := os.ReadFile(filepath.Join(dir, "cmdline"))
		option := s.optionIn(line)
		if err != nil || option == "" {
			continue
		}
		pid, _ := strconv.Atoi(filepath.Base(dir)) // the pattern makes it a number
		group, _ := unix.Getpgid(pid)              // no group if the process has ended
		if holders := process.Holders(lock); slices.Contains(holders, pid) || slices.Contains(holders, group) {
			s.note("a command line", option)
		}
	}
}

// found returns an error if the spy has seen a secret.
func (s *spy) found() error {
	if len(s.secrets) == 0 {
		return skip("no option has a name like password, secret, token or key")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leak
}
