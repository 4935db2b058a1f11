package term

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
)

// complaint is an error as printed with -o json or -o yaml.
type complaint struct {
	Error    string   `json:"error"`
	Code     string   `json:"code,omitempty"` // of a node's refusal, as are the next three
	Field    string   `json:"field,omitempty"`
	Value    string   `json:"value,omitempty"`
	Allowed  []string `json:"allowed,omitempty"`
	Hint     string   `json:"hint,omitempty"`
	ExitCode int      `json:"exit_code"`
}

// explain prints an error, and the next command to type if there is one. With -o json or
// yaml it prints an object, as the last line, because the progress of --wait comes before.
func (a *App) explain(err error, command string) {
	if a.Output == FormatJSON || a.Output == formatYAML {
		c := complaint{Error: err.Error(), Hint: a.advice(err, command), ExitCode: ExitCode(err)}
		if refused, ok := errors.AsType[*client.Error](err); ok {
			c.Code, c.Field, c.Value, c.Allowed = refused.Code, refused.Field, refused.Value, refused.Allowed
		}
		var encoded bytes.Buffer
		lines := json.NewEncoder(&encoded)
		lines.SetEscapeHTML(false)
		_ = lines.Encode(c) // it has only strings and a number
		a.Err.JSON(encoded.Bytes())
		return
	}
	for _, line := range linesOf(fmt.Errorf("lockstep: %w", err)) {
		a.Err.Say(line)
	}
	if hint := a.advice(err, command); hint != "" {
		a.Err.Say("hint: " + hint)
	}
}

// advice returns the hint for an error, or "" if there is nothing useful to add.
func (a *App) advice(err error, command string) string {
	if errors.Is(err, errUnconfirmed) {
		return ""
	}
	if ExitCode(err) == ExitUsage {
		return fmt.Sprintf("'%s --help' shows the usage", command)
	}

	if unreachable, ok := errors.AsType[*client.UnreachableError](err); ok {
		return adviceOnReaching(unreachable)
	}
	if errors.Is(err, context.Canceled) {
		return ""
	}

	if a.failedAtKeystone(err) {
		return "an emergency token works without Keystone: pass it with --token-file or " + tokenVariable
	}
	if without, ok := errors.AsType[*Leaderless](err); ok && without.refused {
		return "the other nodes may have a leader: ask another node with --addr or " + AddressVariable
	}

	if ExitCode(err) == ExitNoLeader {
		if command == "lockstep status" {
			return "" // its output says what to do
		}
		return "'lockstep status' says which voters are missing, and what to do"
	}

	if refused, ok := errors.AsType[*client.Error](err); ok {
		return a.adviceOn(refused, command)
	}
	return ""
}

// failedAtKeystone reports whether the caller got no Keystone token, or a node could not check it.
func (a *App) failedAtKeystone(err error) bool {
	if refused, ok := errors.AsType[*client.Error](err); ok {
		return cmp.Or(refused.Cause, refused.Code) == client.CodeIdentity && !auth.IsLocalToken(a.Token)
	}
	return errors.Is(err, errKeystoneLogin)
}

// adviceOnReaching returns the hint for a request that no node answered. A node that is up
// but fails the TLS handshake needs another --cacert or scheme, not other addresses.
func adviceOnReaching(err *client.UnreachableError) string {
	const trust = "--cacert or " + caVariable
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	_, misnamed := errors.AsType[x509.HostnameError](err)
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
	_, unresolved := errors.AsType[*net.DNSError](err)

	switch {
	case unresolved:
		return "check the names in --addr or " + AddressVariable + "; if DNS is lost, add them to /etc/hosts, from hostnames.json in a node's data directory"
	case invalid.Reason == x509.Expired:
		return "if this machine's clock is right, type 'lockstep security tls renew DIR', where DIR is the folder that 'lockstep init' wrote"
	case errors.Is(err, client.ErrWantsTLS):
		return "the nodes use TLS: name their CA certificate, ca.pem, with " + trust
	case unknown:
		return "name the CA certificate of the nodes, ca.pem, with " + trust
	case misnamed:
		return "use a name or address that the certificate lists, or create one that lists this: 'lockstep security tls cert create NODE --host NAMES'"
	case plain || errors.Is(err, http.ErrSchemeMismatch):
		return "the nodes do not use TLS: to send your token unencrypted, write http:// before the addresses"
	}
	return fmt.Sprintf("name the nodes with --addr or %s; 'lockstep dev' starts a test cluster on this machine", AddressVariable)
}

func (a *App) adviceOn(refused *client.Error, command string) string {
	cluster := cmp.Or(refused.Subject, refused.Value, "NAME")
	switch cmp.Or(refused.Cause, refused.Code) {
	case client.CodeUnauthorized:
		if UsesKeystone() && a.tokenFile == "" && os.Getenv(tokenVariable) != "" {
			return "the token is unknown, revoked or expired; to log in to Keystone instead, unset " + tokenVariable
		}
		if a.Token != "" {
			return "the token is unknown, revoked or expired; 'lockstep security token create' creates a new one"
		}
		return "pass a token with --token-file or " + tokenVariable + "; 'lockstep security token create' creates one"
	case client.CodeForbidden:
		if command == "lockstep protection" {
			return "this command is for operators; to check your own volumes, see docs/tenants.md"
		}
		return "'lockstep security policy list' shows which roles may do that"
	case client.CodeFailingOver:
		if refused.Subject != "" {
			return fmt.Sprintf("'lockstep history failovers watch %s' waits for its end", refused.Subject)
		}
		return "'lockstep status' shows the failover, and how to wait for its end"
	case client.CodeMoving:
		return "'lockstep status' shows the migration from or to Cinder, and how to end it"
	case client.CodeFrozen:
		return fmt.Sprintf("'lockstep cluster thaw %s' ends the freeze; 'lockstep cluster list' shows what is frozen", cluster)
	case client.CodeHeld:
		return "'lockstep failover' or 'lockstep failback' to the site that has the data lets the cluster serve again"
	case client.CodeDisabled:
		return fmt.Sprintf("'lockstep cluster enable %s' allows new volumes, snapshots and extensions", cluster)
	case client.CodeNoService:
		return "'lockstep status' says why no member serves, and what to do"
	case client.CodeUnknownRoute:
		return "the node runs an earlier release, which lacks this command: see docs/upgrade.md"
	case client.CodeNotFound:
		if refused.Field == "subject" || refused.Field == "point" { // of recovery points, whose messages have the next step
			return ""
		}
		return adviceOnMissing(refused.Subject)
	}
	return ""
}

// adviceOnMissing names the command that lists the kind of object that was not found.
func adviceOnMissing(kind string) string {
	listCommands := map[string]string{
		client.SubjectAutoPolicy: "lockstep auto show",
		client.SubjectBackup:     "lockstep volume backup list",
		client.SubjectFailover:   "lockstep history failovers list",
		client.SubjectGroup:      "openstack volume group list",
		client.SubjectJob:        "lockstep volume job list",
		client.SubjectNode:       "lockstep node list",
		client.SubjectRun:        "lockstep history runs list",
		client.SubjectSnapshot:   "lockstep volume snapshot list",
		client.SubjectVolume:     "lockstep volume list",
		client.SubjectVolumeType: "lockstep volume type list",
	}

	if list, ok := listCommands[kind]; ok {
		return fmt.Sprintf("'%s' shows the valid ids", list)
	}

	switch kind {
	case client.SubjectBackupStore, client.SubjectDeleted, client.SubjectGuard, client.SubjectLostCopy, client.SubjectSchedule:
		return "" // the message has the next step
	case client.SubjectSite:
		return "'lockstep cluster site list' shows the valid names"
	}
	return "'lockstep cluster list' and 'lockstep node member list' show the valid names"
}

// linesOf breaks the text of an error only where [errors.Join] has. Any other line break may
// come from a user's text.
func linesOf(err error) (lines []string) {
	text := err.Error()
	switch e := err.(type) { //nolint:errorlint // it unwraps one level at a time
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			lines = append(lines, linesOf(part)...)
		}
	case interface{ Unwrap() error }:
		if inner := e.Unwrap(); inner != nil {
			lines = linesOf(inner)
		}
	}
	before, after, found := strings.Cut(text, strings.Join(lines, "\n"))
	if !found || len(lines) == 0 {
		return []string{text}
	}
	lines[0] = before + lines[0]
	lines[len(lines)-1] += after
	return lines
}

// Missing reports whether a node answered that the object does not exist. For a freeze of
// an unknown cluster, Cinder's API returns 400 instead of 404.
func Missing(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && (refused.Code == client.CodeNotFound || refused.Cause == client.CodeNotFound)
}
