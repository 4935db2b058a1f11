package cli

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/openrc"
)

// keystoneTimeout bounds a login at Keystone.
const keystoneTimeout = 10 * time.Second

// logIn returns a token of the Keystone that the environment names, or "" if it names none.
func (a *app) logIn(ctx context.Context) (token string, err error) {
	ctx, cancel := context.WithTimeout(ctx, keystoneTimeout)
	defer cancel()
	settings, err := openrc.Find(os.Getenv)
	if settings != nil {
		a.trustCloud(settings)
		token, err = settings.LogIn(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("log in to Keystone: %w", err)
	}
	return token, nil
}

// trustCloud lets the cloud's authorities vouch for nodes, unless the user has named the
// nodes' own. It leaves addresses without https:// alone, which a TLS configuration would
// turn into HTTPS.
func (a *app) trustCloud(settings *openrc.Settings) {
	plain := func(addr string) bool { return !strings.HasPrefix(addr, "https://") }
	if a.tlsConf != nil || len(a.addrs) == 0 || slices.ContainsFunc(a.addrs, plain) {
		return
	}
	if pool := settings.Authorities(); pool != nil {
		a.tlsConf = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
}
