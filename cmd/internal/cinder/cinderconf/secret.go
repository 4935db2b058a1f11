package cinderconf

import (
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost/process"
)

var (
	// hostLiteral is SECRET in driverhost/cinder/surroundings.py. It decides how a value is
	// spelled, not whether it is hidden, and cannot grow with [process.IsSecret]: $$ in a
	// released configuration would change its meaning.
	hostLiteral = regexp.MustCompile(`(?i)pass|pwd|secret|token|private|credential|(^|_)key$`)
	// embedded finds a credential by its form: the user of a URL, a private key, a JWT, and
	// Samba's user=NAME%PASSWORD.
	embedded = regexp.MustCompile(`://\S*@|PRIVATE KEY|\beyJ[\w-]+\.|(?i:user(name)?)\s*=[^,]*%`)
	// innerName finds the names in a value that has parts, such as mount options or a query.
	innerName = regexp.MustCompile(`([\w-]+)["']?\s*[=:]`)
)

// isKeyPath reports whether an option holds the path of a key, and not the key.
func isKeyPath(name string) bool {
	return strings.HasSuffix(name, "private_key") || strings.HasSuffix(name, "cert_key")
}

// takesDollarLiterally reports whether the host of Cinder's drivers takes $ in an option as a character.
func takesDollarLiterally(name string) bool { return hostLiteral.MatchString(name) && !isKeyPath(name) }

// isCredentialName reports whether the name of an option says that its value is a credential.
func isCredentialName(name string) bool { return process.IsSecret(name) && !isKeyPath(name) }

// isSecret reports whether an option must go into a file.
func isSecret(name, text string) bool {
	if strings.Trim(text, "\n") == "" { // the agent refuses an empty file
		return false
	}
	return isCredentialName(name) || embedded.MatchString(text) ||
		slices.ContainsFunc(innerName.FindAllStringSubmatch(text, -1), func(match []string) bool {
			return isCredentialName(match[1])
		})
}

// secretIn reports whether the value of an option is a credential, or has one in it.
func (v value) secretIn(name string) bool {
	return isSecret(name, v.plain) ||
		slices.ContainsFunc(v.secrets, func(s string) bool {
			return strip(s) != "" && strings.Contains(v.plain, strip(s))
		})
}

// forHost returns the text from which the host of Cinder's drivers gets the value back.
func (v value) forHost(name string) string {
	if takesDollarLiterally(name) {
		return v.plain
	}
	return v.template
}

// addSecretFile puts a credential into a file of its own, and returns the path.
func (c *converter) addSecretFile(name, text string) string {
	path := filepath.Join(c.secrets, url.PathEscape(name))
	for c.Files[path] != "" { // backend a with option b-c, and backend a-b with option c
		path += "+"
	}
	c.Files[path] = text
	return path
}

// putOption adds an option to into. A credential goes to the backend's secrets, with prefix before
// its name, by which the host finds its place.
func (c *converter) putOption(b *Backend, into map[string]any, prefix, name string, v value) {
	if v.secretIn(name) {
		b.Secrets[prefix+name] = c.addSecretFile(b.Name+"-"+prefix+name, v.forHost(name))
		return
	}
	into[name] = v.forHost(name)
}
