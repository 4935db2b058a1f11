package fsm

// MovePhase says how far a deployment has got in taking over from Cinder, or in handing back. It is
// empty while the deployment serves. In every other phase, users and operators change nothing.
type MovePhase string

func (p MovePhase) inward() bool { return p == MoveImporting || p == MoveChecking }

// The phases of a move.
const (
	MoveImporting MovePhase = "importing" // records arrive, and Cinder may still run
	MoveChecking  MovePhase = "checking"  // members compare the records with the storage
	MoveExporting MovePhase = "exporting" // records are read, and drivers still tell connections
	MoveExported  MovePhase = "exported"  // Cinder may run again
)

// Move is what a deployment knows about its move from Cinder or back.
type Move struct {
	Phase    MovePhase    `cbor:"1,keyasint,omitempty"`
	Imported bool         `cbor:"2,keyasint,omitempty"` // an import was opened
	Tally    Tally        `cbor:"3,keyasint,omitzero"`  // of the records as they were imported
	Source   ImportSource `cbor:"4,keyasint,omitzero"`
	Round    uint64       `cbor:"5,keyasint,omitempty"` // log index of the last [FinishImport]
	By       string       `cbor:"6,keyasint,omitempty"` // who began the phase
	At       Time         `cbor:"7,keyasint,omitempty"` // when the phase began
	Index    uint64       `cbor:"8,keyasint,omitempty"` // log index at which the phase began; [EndExport] keeps it
}

// Move returns the state of the move. It is zero for a deployment that has never begun one.
func (s *State) Move() Move { return s.move }

// Moving returns why users can change nothing now, or nil if the deployment serves.
func (s *State) Moving() *Refusal {
	switch {
	case s.move.Phase == "":
		return nil
	case s.move.Phase.inward():
		return refuse(ErrMoving, MovingIn)
	}
	return refuse(ErrMoving, MovingOut)
}
