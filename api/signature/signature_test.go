package signature_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"testing"

	"github.com/lockstep-storage/lockstep/api/signature"
)

// signed returns the properties of the image "data", and the certificate of its signer.
func signed(t *testing.T, kind string, key crypto.Signer) (map[string]string, []byte) {
	t.Helper()
	sum := sha256.Sum256([]byte("data"))
	value, unsigned := key.Sign(rand.Reader, sum[:], &rsa.PSSOptions{Hash: crypto.SHA256})
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	if err := errors.Join(unsigned, err); err != nil {
		t.Fatal(err)
	}
	return map[string]string{
		"img_signature": base64.StdEncoding.EncodeToString(value) + "\n", "img_signature_hash_method": "SHA-256", "img_signature_key_type": kind, "img_signature_certificate_uuid": "c",
	}, certificate
}

func TestOnlyTheSignedDataPass(t *testing.T) {
	t.Parallel()
	ofRSA, _ := rsa.GenerateKey(rand.Reader, 2048)
	ofCurve, _ := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	for kind, key := range map[string]crypto.Signer{"RSA-PSS": ofRSA, "ECC_SECP384R1": ofCurve} {
		s, err := signature.Of(signed(t, kind, key))
		if err != nil {
			t.Fatal(err)
		}
		for data, want := range map[string]error{"data": nil, "date": signature.ErrWrong} {
			v, _ := signature.NewVerifier(s)
			if _, err := v.Write([]byte(data)); err != nil || !errors.Is(v.Verify(), want) {
				t.Errorf("%s of %q: got %v, want %v", kind, data, v.Verify(), want)
			}
		}
	}
}

func TestAMalformedSignatureIsNotTakenForNone(t *testing.T) {
	t.Parallel()
	key, _ := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	for name, value := range map[string]string{"img_signature": " ", "img_signature_hash_method": "MD5", "img_signature_key_type": "RSA-PSS"} {
		properties, certificate := signed(t, "ECC_SECP384R1", key)
		properties[name] = value
		_, malformed := signature.Of(properties, certificate)
		delete(properties, name)
		if _, missing := signature.Certificate(properties); malformed == nil || missing == nil {
			t.Errorf("%s: %v as %q, and %v without it", name, malformed, value, missing)
		}
	}
}
