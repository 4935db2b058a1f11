package config

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"regexp"
	"strings"
)

// variable matches a reference to the environment.
var variable = regexp.MustCompile(`\$\{(\w+)\}`)

// takeEnvironment replaces ${NAME} in the keys that differ from node to node, so that all nodes can share one file.
// Other keys keep such text unchanged: it may be part of a password or of a hook's script.
func (c *Config) takeEnvironment(path string) []error {
	e := &expansion{file: path}
	e.text("node", &c.Node)
	e.text("deployment", &c.Deployment)
	e.text("site", &c.Site)

	e.address("api.listen", &c.API.Listen)
	e.address("api.advertise", &c.API.Advertise)
	e.address("raft.listen", &c.Raft.Listen)
	e.address("raft.advertise", &c.Raft.Advertise)
	e.address("gossip.listen", &c.Gossip.Listen)
	e.address("gossip.advertise", &c.Gossip.Advertise)
	for i := range c.Gossip.Join {
		e.address(fmt.Sprintf("gossip.join[%d]", i), &c.Gossip.Join[i])
	}

	e.path("data_dir", &c.DataDir)
	e.path("tls.ca", &c.TLS.CA)
	e.path("gossip.key_file", &c.Gossip.KeyFile)
	e.path("auth.tokens", &c.Auth.Tokens)
	e.path("auth.emergency_tokens", &c.Auth.EmergencyTokens)
	e.path("tls.cert", &c.TLS.Cert)
	e.path("tls.key", &c.TLS.Key)
	e.path("api.cert", &c.API.Cert)
	e.path("api.key", &c.API.Key)
	e.path("audit.directory", &c.Audit.Directory)
	e.path("state_backups.directory", &c.Snapshots.Directory)

	return e.found
}

// expansion collects the variables that are missing.
type expansion struct {
	validation

	file string // path of the configuration
}

func (e *expansion) text(field string, value *string) {
	e.check(!strings.Contains(variable.ReplaceAllString(*value, ""), "${"), field, *value, "${NAME} for an environment variable")
	*value = variable.ReplaceAllStringFunc(*value, func(reference string) string {
		name := strings.Trim(reference, "${}")
		is := strings.TrimSpace(os.Getenv(name)) // a file of variables may have CRLF
		e.check(is != "", field, "", "set the environment variable "+name)
		return is
	})
}

// address also adds the brackets that a variable with an IPv6 address lacks.
func (e *expansion) address(field string, value *string) {
	before := *value
	e.text(field, value)
	if colon := strings.LastIndex(*value, ":"); colon > 0 && strings.Contains(before, "}:") {
		if ip, err := netip.ParseAddr((*value)[:colon]); err == nil {
			*value = net.JoinHostPort(ip.String(), (*value)[colon+1:])
		}
	}
}

// path leaves a path unchanged if it exists as written, because releases up to 0.3.0 did not expand it.
func (e *expansion) path(field string, value *string) {
	if !strings.Contains(*value, "${") {
		return
	}
	literal, err := beside(e.file, *value)
	if err == nil {
		_, err = os.Lstat(literal)
	}
	if err != nil {
		e.text(field, value)
	}
}
