package file

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// role is what a site is used for.
type role string

const (
	roleActive    role = "active"    // accepts volume calls
	roleOpening   role = "opening"   // a promotion has begun to move replicas
	roleDemoted   role = "demoted"   // was active: its volumes are still there, read-only
	roleSecondary role = "secondary" // holds replicas
)

// siteState is the content of a site's token file. It changes only under the site's lock.
type siteState struct {
	ID   string `json:"id"`   // random, so that a replaced directory is noticed
	Role role   `json:"role"` //

	// Token is the greatest token that a call has brought. The site rejects lower ones.
	Token driverhost.Token `json:"token"`
	// Follows is the lowest token that a source of replication may have. A source with a
	// lower token is not, or no longer, the one to follow.
	Follows driverhost.Token `json:"follows"`
	// Opened is the token under which the site last became active. No site takes a copy
	// from one that was active before it.
	Opened driverhost.Token `json:"opened"`
	// Closed is a random id for the closing of a demoted site. It stays the same until
	// the site is opened again.
	Closed string `json:"closed,omitempty"`
	// Failover is the last failover that began to promote or to demote this site.
	Failover string `json:"failover,omitempty"`
	// Reserved is set from the start of a promotion until replicas move, or until the
	// promotion is undone. Meanwhile, the site accepts replicas only from a source with
	// the same token.
	Reserved bool `json:"reserved,omitempty"`
	// Missed is how many volumes the last promotion of this site failed for.
	Missed int `json:"missed,omitempty"`
}

func decodeState(data []byte) (siteState, error) {
	var marked struct {
		siteState

		Version int `json:"version"`
	}
	err := json.Unmarshal(data, &marked)

	// Every call of the driver reads this file, so only an unusual one is decoded twice.
	if err != nil || marked.Version > siteVersion {
		return siteState{}, cmp.Or(checkVersion(data), fmt.Errorf("damaged: %w", err))
	}

	st := marked.siteState
	switch st.Role {
	case roleActive, roleOpening, roleDemoted, roleSecondary:
	default:
		return siteState{}, fmt.Errorf("damaged: role %q is unknown", st.Role)
	}
	if st.ID == "" {
		return siteState{}, fmt.Errorf("damaged: no id")
	}
	return st, nil
}

// opened reports whether the site's volumes may have been opened.
func (st siteState) opened() bool { return st.Role == roleActive || st.Role == roleOpening }

// admit returns an error if a volume call with the token may not take effect here.
func (st siteState) admit(site string, token driverhost.Token) error {
	switch {
	case token.Less(st.Token): //mutant:token-not-compared-for-volumes
		return fmt.Errorf("site %s has seen epoch %d claim %d, the call has %d and %d: %w",
			site, st.Token.Epoch, st.Token.Claim, token.Epoch, token.Claim, driverhost.ErrFenced)
	case st.Role == roleActive:
		return nil
	case st.Token.Less(token):
		return fmt.Errorf("site %s is not in use: it is %s", site, st.Role)
	}
	return fmt.Errorf("site %s is %s since epoch %d: %w", site, st.Role, st.Token.Epoch, driverhost.ErrFenced)
}

// admitReplica returns an error if a source with the token may not change replicas here.
func (st siteState) admitReplica(site string, token driverhost.Token) error {
	bound := st.Follows
	if st.Reserved && bound.Less(st.Token) {
		bound = st.Token
	}
	if st.opened() || token.Less(bound) {
		return fmt.Errorf("site %s is %s at epoch %d claim %d and rejects replicas of epoch %d claim %d: %w",
			site, st.Role, st.Token.Epoch, st.Token.Claim, token.Epoch, token.Claim, driverhost.ErrFenced)
	}
	return nil
}

// state reads the site's state without its lock, so the result may be out of date. It
// returns an error if the directory is foreign storage, or does not answer.
func (s *site) state() (siteState, error) {
	st, err := s.storage.ask(func() (siteState, error) {
		// An NFS client may have cached the token. Statfs always asks the server.
		_ = unix.Statfs(s.dir, &unix.Statfs_t{})
		return s.stateNow()
	})
	if errors.Is(err, errNoAnswer) {
		err = fmt.Errorf("site %s: %s: %w", s.id, s.dir, err)
	}
	return st, err
}

// stateNow reads the site's state for a caller that holds the lock. It waits for as long
// as that takes.
func (s *site) stateNow() (siteState, error) {
	st, err := s.readState()
	if err == nil {
		err = s.own(st)
	}
	if err != nil {
		return siteState{}, err
	}
	return st, nil
}

func (s *site) readState() (siteState, error) {
	data, err := readFile(s.file("token"))
	if err != nil {
		return siteState{}, fmt.Errorf("site %s: %w", s.id, err)
	}
	st, err := decodeState(data)
	if err != nil {
		return siteState{}, fmt.Errorf("site %s: %s: %w", s.id, s.file("token"), err)
	}
	return st, nil
}

func (s *site) writeState(st siteState) error {
	data, err := json.Marshal(st)
	if err != nil {
		return err
	}
	return s.replaceVital(s.file("token"), append(data, '\n'))
}
