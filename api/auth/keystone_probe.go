package auth

import (
	"context"
	"errors"
)

// Probe has Keystone validate the service account's own token, and records the result for
// [Keystone.OutageError]. Unlike a request for the API version, that also needs Keystone's database.
func (k *Keystone) Probe(ctx context.Context) {
	var err error
	if k.AccountError() == nil { // repeated logins with a wrong password could lock the account
		err = k.validateOwnToken(ctx)
	}
	if errors.Is(err, ErrServiceAccount) {
		err = nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.outageErr = err
}

func (k *Keystone) validateOwnToken(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, keystoneTimeout)
	defer cancel()
	service, err := k.login(ctx)
	if err != nil {
		return err
	}
	_, err = k.ask(ctx, question{token: service.Token()})
	return err
}

// OutageError returns why the last [Keystone.Probe] has failed, or nil. A rejected service account is not an outage.
func (k *Keystone) OutageError() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.outageErr
}
