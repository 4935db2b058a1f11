package members

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

// LogLevel returns the log level of a node, after setting it unless set is [hclog.NoLevel]. Each
// node has a single level, because everything in the agent writes to one logger. A change needs
// no working disk, and lasts until the process ends.
func (m *Members) LogLevel(ctx context.Context, node string, set hclog.Level) (hclog.Level, error) {
	if node == m.node {
		return m.setLogLevel(set), nil
	}
	nodes, err := m.process.Peers()
	if err != nil {
		return hclog.NoLevel, err
	}
	word := ""
	if set != hclog.NoLevel {
		word = set.String()
	}
	for _, p := range nodes {
		if p.ID == node && p.API != "" {
			word, err = m.logLevel.ask(ctx, p, word)
			return hclog.LevelFromString(word), err
		}
	}
	return hclog.NoLevel, fmt.Errorf("the address of node %q is not known", node)
}

// logLevelHere sets the level that word names, unless word is empty, and names the resulting one.
func (m *Members) logLevelHere(_ context.Context, word string) (string, error) {
	set := hclog.LevelFromString(word)
	if word != "" && set == hclog.NoLevel {
		return "", fmt.Errorf("level %q is not known to this release: %w", word, fsm.ErrInvalid)
	}
	return m.setLogLevel(set).String(), nil
}

// setLogLevel logs a change at the more verbose of the two levels, so that the line always
// appears. It returns the resulting level.
func (m *Members) setLogLevel(set hclog.Level) hclog.Level {
	was := m.logger.GetLevel()
	if set != hclog.NoLevel && set != was {
		m.logger.SetLevel(min(set, was))
		m.logger.Warn("log level changed", "from", was, "to", set)
		m.logger.SetLevel(set)
	}
	return m.logger.GetLevel()
}
