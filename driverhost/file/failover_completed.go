package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// FailoverCompleted makes this driver use the site from now on, after proving that the
// driver can reach it and write there. It does not open the site, because Failover has
// done that.
func (d *Driver) FailoverCompleted(ctx context.Context, req driverhost.FailoverCompletedRequest) error {
	if err := d.checkSite(req.ActiveBackendID); err != nil {
		return err
	}
	s := d.sites[req.ActiveBackendID]
	if req.Identity != "" {
		s.storage.bind(req.Identity)
	}
	if s != d.current() { // waiting for the site in use would delay the failover that leaves it
		defer d.need(s.id)()
	}

	if _, err := s.state(); errors.Is(err, errNoAnswer) {
		return err
	}
	if err := s.prove(ctx, req.Token); err != nil {
		return err
	}

	d.jobs.ForgetBefore(req.Token)
	d.mu.Lock()
	defer d.mu.Unlock()
	if req.ActiveBackendID != d.told.ActiveBackendID {
		d.faults.forget() // they are about rounds from the former site
	}
	d.told = req
	return nil
}

// prove raises the token of the site to the caller's, removes leftover copies and writes
// a test file, all under the site's lock. If the site has seen a greater token, the
// caller must not use it. From now on, the site rejects any caller with a lower token.
func (s *site) prove(ctx context.Context, token driverhost.Token) error {
	err := s.exclusive(ctx, func(st siteState) error {
		if token.Less(st.Token) {
			return fmt.Errorf("site %s has seen epoch %d claim %d, the cluster has %d and %d: %w",
				s.id, st.Token.Epoch, st.Token.Claim, token.Epoch, token.Claim, driverhost.ErrFenced)
		}
		if err := s.dropLeftDrafts(); err != nil {
			return err
		}

		s.refill()
		err := s.writeProbe()
		if err == nil && st.Token.Less(token) { //mutant:told-without-fence
			st.Token = token
			err = s.writeState(st)
		}
		if err != nil { //mutant:told-without-proof
			return fmt.Errorf("site %s cannot be written to: %w", s.id, err)
		}
		return nil
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return s.notSetUp(err)
	case full(err):
		return nil // existing data can be read and deleted; Stats reports the problem
	}
	return err
}

// probeSize is the size of the test file. It is one block, so that a file system without
// a free block rejects it.
const probeSize = 4 << 10

func (s *site) writeProbe() error {
	path := s.file("probe")
	f, err := openFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, probeSize))
	err = s.closeSynced(f, err)
	return errors.Join(err, unlink(path))
}
