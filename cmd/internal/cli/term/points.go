package term

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// CheckRecovery validates the flag --recovery, which may be empty.
func CheckRecovery(choice string) error {
	if !slices.Contains([]string{"", client.RecoverConsistent, client.RecoverPoint, client.RecoverNewest}, choice) {
		return Usage("--recovery %q: must be consistent, point or newest", choice)
	}
	return nil
}

// PointTime reads the flag --point. It returns the zero time if the flag is empty.
func PointTime(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := client.ParseMoment(text, time.Now())
	if err != nil {
		return at, Usage("--point %q: %w", text, err)
	}
	return at, nil
}
