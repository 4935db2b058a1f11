// Package signature checks the signatures of Glance's images. The node that takes a request calls [Of], and
// the member that copies the image uses a [Verifier].
package signature

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	_ "crypto/sha256" // for crypto.Hash
	_ "crypto/sha512" // likewise
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"hash"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The properties of a signed image.
const (
	value       = "img_signature"
	hashMethod  = "img_signature_hash_method"
	keyType     = "img_signature_key_type"
	certificate = "img_signature_certificate_uuid"
)

// ErrWrong means that the signer has signed other data, or none.
var ErrWrong = errors.New("the signature is wrong: sign the image again, or use another")

// Certificate returns the id of the signer's certificate in Barbican, or "" for an image without a signature.
func Certificate(properties map[string]string) (string, error) {
	all := []string{value, hashMethod, keyType, certificate}
	missing := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return properties[name] != "" })
	if len(missing) > 0 && len(missing) < len(all) {
		return "", fmt.Errorf("the image lacks the property %s", missing[0])
	}
	return properties[certificate], nil
}

// Of returns what a [Verifier] needs. The certificate is in DER or PEM. As in Cinder, its issuer does not matter.
func Of(properties map[string]string, encoded []byte) (fsm.Signature, error) {
	if block, _ := pem.Decode(encoded); block != nil {
		encoded = block.Bytes
	}
	cert, err := x509.ParseCertificate(encoded)
	if err != nil {
		return fsm.Signature{}, fmt.Errorf("its certificate cannot be read: %w", err)
	}
	kinds := map[string]x509.PublicKeyAlgorithm{"RSA-PSS": x509.RSA, "ECC_SECP384R1": x509.ECDSA, "ECC_SECP521R1": x509.ECDSA}
	if kind, ok := kinds[properties[keyType]]; !ok || kind != cert.PublicKeyAlgorithm {
		return fsm.Signature{}, fmt.Errorf("its key type is %.40q with a key for %v, and must be RSA-PSS, ECC_SECP384R1 or ECC_SECP521R1", properties[keyType], cert.PublicKeyAlgorithm)
	}
	s := fsm.Signature{
		Value: strings.Join(strings.Fields(properties[value]), ""), Hash: properties[hashMethod], PublicKey: base64.StdEncoding.EncodeToString(cert.RawSubjectPublicKeyInfo),
	}
	_, err = NewVerifier(s)
	return s, err
}

// Verifier takes the bytes of an image. That of the zero signature accepts any.
type Verifier struct {
	method crypto.Hash
	sum    hash.Hash
	key    any
	value  []byte
}

// NewVerifier returns an error if the signature is malformed.
func NewVerifier(s fsm.Signature) (v *Verifier, err error) {
	if s == (fsm.Signature{}) {
		return &Verifier{}, nil
	}
	method, ok := map[string]crypto.Hash{"SHA-224": crypto.SHA224, "SHA-256": crypto.SHA256, "SHA-384": crypto.SHA384, "SHA-512": crypto.SHA512}[s.Hash]
	if !ok {
		return nil, fmt.Errorf("its hash method is %.40q, and must be SHA-224, SHA-256, SHA-384 or SHA-512", s.Hash)
	}
	v = &Verifier{method: method, sum: method.New()}
	v.value, err = base64.StdEncoding.DecodeString(s.Value)
	if err != nil || len(v.value) == 0 {
		return nil, errors.New("its signature is not in base64")
	}
	key, err := base64.StdEncoding.DecodeString(s.PublicKey)
	if err == nil {
		v.key, err = x509.ParsePKIXPublicKey(key)
	}
	return v, err
}

// Write implements [io.Writer].
func (v *Verifier) Write(data []byte) (int, error) {
	if v.sum == nil {
		return len(data), nil
	}
	return v.sum.Write(data)
}

// Verify returns [ErrWrong] unless all that was written is what was signed.
func (v *Verifier) Verify() error {
	right := v.sum == nil
	switch key := v.key.(type) {
	case *rsa.PublicKey:
		right = rsa.VerifyPSS(key, v.method, v.sum.Sum(nil), v.value, nil) == nil
	case *ecdsa.PublicKey:
		right = ecdsa.VerifyASN1(key, v.sum.Sum(nil), v.value)
	}
	if !right {
		return ErrWrong
	}
	return nil
}
