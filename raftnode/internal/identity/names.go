package identity

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// maxName is the maximum length of a deployment or node name in bytes. Both names must
// fit into a handshake and into gossip.
const maxName = 128

// ValidateName rejects names that would be ambiguous in a log line, a host name
// (node@backend) or a path.
func ValidateName(field, value string) error {
	if value == "" || len(value) > maxName {
		return fmt.Errorf("%s %q: must be 1 to %d bytes long", field, value, maxName)
	}
	for _, r := range value {
		switch {
		case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
		case r == '.', r == '-', r == '_':
		default:
			return fmt.Errorf("%s %q: only letters, digits, '.', '-' and '_' are allowed", field, value)
		}
	}
	return nil
}

// ValidateHostPort checks that addr is a host:port that other nodes can dial.
func ValidateHostPort(field, addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("%s %q: must be host:port", field, addr)
	}
	if ip := net.ParseIP(host); host == "" || port == "" || port == "0" || (ip != nil && ip.IsUnspecified()) {
		return fmt.Errorf("%s %q: must be host:port as other nodes dial it", field, addr)
	}
	return nil
}

// NewID returns 64 random bits in hexadecimal.
func NewID() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // crypto/rand never fails
	return hex.EncodeToString(b[:])
}

// DirectoryText encodes a directory for the handshake, within the characters that names
// may have.
func DirectoryText(d fsm.Directory) string {
	return fmt.Sprintf("%s.%d.%s", d.ID, d.Start, d.Nonce)
}

// ParseDirectory decodes the text of [DirectoryText].
func ParseDirectory(text string) (fsm.Directory, error) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 {
		return fsm.Directory{}, fmt.Errorf("data directory %q: must be id.start.nonce", text)
	}
	start, err := strconv.ParseUint(parts[1], 10, 64)
	if err != nil {
		return fsm.Directory{}, fmt.Errorf("data directory %q: %w", text, err)
	}
	return fsm.Directory{ID: parts[0], Start: start, Nonce: parts[2]}, nil
}

// OtherDirectory reports whether two directory ids differ. An empty id, of a node without
// files, matches every other.
func OtherDirectory(had, has string) bool { return had != "" && has != "" && had != has }

// maxText is the maximum length in bytes of a text from another node.
const maxText = 300

// ShortText shortens and cleans a text from another node, so that it is safe to keep and
// show.
func ShortText(text string) string {
	text = strings.ReplaceAll(text, "\n", "; ")
	return strings.ToValidUTF8(text[:min(len(text), maxText)], "")
}

// urlPrefix precedes the address in every registered API URL, even if the API uses TLS.
const urlPrefix = "http://"

// APIURL returns the URL under which a node registers the host:port of its API.
func APIURL(address string) string { return urlPrefix + address }

// APIAddress returns the host:port in a registered API URL.
func APIAddress(url string) string { return strings.TrimPrefix(url, urlPrefix) }
