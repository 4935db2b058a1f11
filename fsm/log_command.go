package fsm

// Meta is what a log entry holds besides its command.
type Meta struct {
	Index   uint64 // index of the entry
	Term    uint64 // term of the entry
	Request string // id that makes a request idempotent; empty for compare-and-set commands
	At      Time   // when the command was accepted
}

// Command is one change to the state. Only this package can define commands, and each is
// declared in [commands]. Its type documents when the state rejects it.
type Command interface {
	apply(s *State, m Meta) error
}

// Kind is the number of a type of command in the log.
type Kind uint8

// Index returns the log index of the last command applied.
func (s *State) Index() uint64 { return s.index }
