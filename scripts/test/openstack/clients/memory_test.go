package clients_test

import (
	"strings"
	"sync"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// memory holds values that earlier steps have saved. Later steps refer to them as {name}.
type memory struct {
	sites map[string]string // directories by backend id
	hold  *devcluster.Hold  // set by a step that has a stage to itself

	mu    sync.Mutex
	known map[string]string
}

func newMemory() *memory { return &memory{known: map[string]string{}} }

func (m *memory) set(name, value string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known[name] = value
}

// expand replaces each {name} in text with its value.
func (m *memory) expand(text string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, value := range m.known {
		text = strings.ReplaceAll(text, "{"+name+"}", value)
	}
	return text
}

func (m *memory) expandAll(r row) row {
	all := row{}
	for name, value := range r {
		all[name] = m.expand(value)
	}
	return all
}
