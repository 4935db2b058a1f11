package tlsfiles

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// pemBegin starts the first line of a PEM block.
const pemBegin = "-----BEGIN "

// read returns a PEM file of certificates as [cleanPEM] does.
func read(path string) ([]byte, error) {
	content, err := userfile.Read(path, userfile.MaxText)
	if err != nil {
		return nil, err
	}
	if content, err = cleanPEM(content); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return content, nil
}

// readKey is like read for a private key. It refuses a key that needs a passphrase.
func readKey(path string) ([]byte, error) {
	content, err := secretfile.Read(path)
	if err != nil {
		return nil, err
	}
	if content, err = cleanPEM(content); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if err := refuseEncrypted(path, content); err != nil {
		return nil, err
	}
	return content, nil
}

// refuseEncrypted returns an error if the first key in content needs a passphrase.
func refuseEncrypted(path string, content []byte) error {
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			return fmt.Errorf("%[1]s: the key is encrypted with a passphrase, which Lockstep cannot ask for: "+
				"decrypt it with 'openssl pkey -in %[1]s -out FILE'", path)
		}
		if strings.HasSuffix(block.Type, "PRIVATE KEY") {
			break // TLS uses the first key
		}
	}
	return nil
}

// cleanPEM returns content in the form in which package pem finds every block. That package
// silently skips a block that is damaged, indented, or follows a byte order mark.
func cleanPEM(content []byte) ([]byte, error) {
	text, err := userfile.Text(content)
	if err != nil {
		if bytes.HasPrefix(content, []byte{0x30}) { // the tag of an ASN.1 sequence
			return nil, errors.New("the file is binary, perhaps DER or PKCS #12: convert it to PEM with openssl")
		}
		return nil, err
	}

	// Files without a final line end may have been joined.
	joined := strings.NewReplacer("-----"+pemBegin, "-----\n"+pemBegin, "-----\uFEFF"+pemBegin, "-----\n"+pemBegin)
	var clean []byte
	begun := 0
	for line := range strings.Lines(joined.Replace(string(text))) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, pemBegin) {
			begun++
		}
		clean = append(append(clean, line...), '\n')
	}

	// Compare the blocks that begin with those that package pem can decode.
	whole := 0
	for block, rest := pem.Decode(clean); block != nil; block, rest = pem.Decode(rest) {
		whole++
	}
	if whole < begun {
		return nil, fmt.Errorf("only %d of its %d PEM blocks can be read: copy the damaged ones again, or remove them", whole, begun)
	}
	return clean, nil
}
