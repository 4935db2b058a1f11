package term

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/openrc"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// tokenVariable is the environment variable that holds the caller's token. No flag takes
// the token itself, because every user of a machine can read command lines.
const tokenVariable = "LOCKSTEP_TOKEN"

// findToken returns the caller's token. It looks at --token-file, then at LOCKSTEP_TOKEN,
// then logs in to the Keystone of OS_CLOUD or OS_AUTH_URL. It returns "" if none of them
// is set.
func (a *App) findToken(ctx context.Context) (string, error) {
	if a.tokenFile != "" {
		content, err := secretfile.ReadTextOnce(a.tokenFile)
		if err != nil {
			return "", Usage("--token-file: %w", err)
		}
		return checkToken("--token-file", strings.TrimSpace(content))
	}
	if token := os.Getenv(tokenVariable); token != "" {
		return checkToken(tokenVariable, strings.TrimSpace(token))
	}
	return a.logIn(ctx)
}

// checkToken rejects an empty or malformed token. Its error never contains the token.
func checkToken(from, token string) (string, error) {
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", Usage("%s: must be one token, without spaces", from)
	}
	return token, nil
}

// Credentials finds the token once, for all clients of a command.
func (a *App) Credentials(ctx context.Context) error {
	if a.untrusting != nil {
		return a.untrusting
	}
	if a.Token != "" {
		return nil // a pipe cannot be read again
	}
	token, err := a.findToken(ctx)
	a.Token = token
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}

// UsesKeystone reports whether the caller's environment has a Keystone login.
func UsesKeystone() bool { return os.Getenv("OS_CLOUD") != "" || os.Getenv("OS_AUTH_URL") != "" }

var errKeystoneLogin = errors.New("log in to Keystone")

// keystoneTimeout bounds a login at Keystone.
const keystoneTimeout = 10 * time.Second

// logIn returns a token of the Keystone that the environment names, or "" if it names none.
func (a *App) logIn(ctx context.Context) (token string, err error) {
	ctx, cancel := context.WithTimeout(ctx, keystoneTimeout)
	defer cancel()
	settings, err := openrc.Find(os.Getenv)
	if settings != nil {
		a.trustCloud(settings)
		token, err = settings.LogIn(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("%w: %w", errKeystoneLogin, err)
	}
	return token, nil
}

// trustCloud lets the cloud's authorities vouch for nodes, unless the user has named the
// nodes' own. It leaves addresses of plain HTTP alone, which a TLS configuration could
// turn into HTTPS.
func (a *App) trustCloud(settings *openrc.Settings) {
	if a.TLS != nil || len(a.Addrs) == 0 || slices.ContainsFunc(a.Addrs, isPlain) {
		return
	}
	if pool := settings.Authorities(); pool != nil {
		a.TLS = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
}

// isPlain reports whether a client without a TLS configuration asks an address without TLS.
func isPlain(addr string) bool {
	c, err := client.New([]string{addr}, client.Options{})
	return err != nil || !strings.HasPrefix(c.Address(), "https://")
}
