package auth

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/gophercloud/gophercloud/v2"
)

// ErrServiceAccount means that tokens cannot be checked because of this node's own account at Keystone,
// and not because of an outage. An [Authenticator] returns it together with [ErrUnavailable].
var ErrServiceAccount = errors.New("the Keystone service account does not work")

// AccountError returns why the service account has last failed, or nil if it has worked since.
func (k *Keystone) AccountError() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.accountErr
}

func (k *Keystone) setAccountError(err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.accountErr = err
}

// accountFailed records and returns an error that wraps [ErrServiceAccount].
func (k *Keystone) accountFailed(cause error) error {
	err := fmt.Errorf("%w: %w", ErrServiceAccount, cause)
	k.setAccountError(err)
	return err
}

// classifyFailure tells a rejected service account from an outage. The result holds no secret.
func (k *Keystone) classifyFailure(err error) error {
	if renewal, ok := errors.AsType[*gophercloud.ErrUnableToReauthenticate](err); ok {
		err = renewal.ErrReauth
	}
	switch {
	case gophercloud.ResponseCodeIs(err, http.StatusUnauthorized):
		return k.accountFailed(fmt.Errorf(
			"%w for %q: its password, name or project is wrong, or it is locked", unsaid(err), k.cfg.account()))
	case gophercloud.ResponseCodeIs(err, http.StatusForbidden):
		return k.accountFailed(fmt.Errorf("%w for %q: it needs the role service or admin", unsaid(err), k.cfg.account()))
	}
	return unsaid(err)
}
