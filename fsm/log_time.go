package fsm

import "time"

// Time is a wall-clock time in microseconds since the Unix epoch. It comes from the node
// that accepted a request, and is mostly for people. Only the pacing of retries and drills,
// and the expiry of requests and their ids depend on it.
type Time int64

// TimeOf converts t and drops any fraction of a microsecond.
func TimeOf(t time.Time) Time { return Time(t.UnixMicro()) }

// Time converts t to UTC; the zero Time becomes the zero [time.Time].
func (t Time) Time() time.Time {
	if t == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(t)).UTC()
}

// MarshalJSON implements [json.Marshaler]. The zero Time is null.
func (t Time) MarshalJSON() ([]byte, error) {
	if t == 0 {
		return []byte("null"), nil
	}
	return t.Time().MarshalJSON()
}

// UnmarshalJSON implements [json.Unmarshaler].
func (t *Time) UnmarshalJSON(text []byte) error {
	var at time.Time // null leaves it as it is
	if err := at.UnmarshalJSON(text); err != nil {
		return err
	}
	*t = 0
	if !at.IsZero() {
		*t = TimeOf(at)
	}
	return nil
}

func (t Time) add(d time.Duration) Time { return t + Time(d.Microseconds()) }

// Sub returns t-o.
func (t Time) Sub(o Time) time.Duration { return time.Duration(t-o) * time.Microsecond }
