package tlsfiles_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

func authorityText(t testing.TB) (tlsfiles.Created, string) {
	t.Helper()
	made, err := tlsfiles.CreateAuthority(filepath.Join(t.TempDir(), "tls"), "east", 30)
	if err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(made.Cert)
	if err != nil {
		t.Fatal(err)
	}
	return made, string(content)
}

func saved(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "bundle.pem")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestNoAuthorityOfABundleIsSkipped(t *testing.T) {
	t.Parallel()
	_, a := authorityText(t)
	_, b := authorityText(t)
	want, err := tlsfiles.Pool(saved(t, a+b))
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"marks":          "\uFEFF" + a + "\uFEFF" + b,
		"no line end":    strings.TrimSpace(a) + b,
		"CR":             strings.ReplaceAll(a+b, "\n", "\r"),
		"indented":       strings.ReplaceAll(a+b, "\n", "\n  "),
		"UTF-16":         "\xff\xfe" + strings.Join(strings.Split(a+b, ""), "\x00") + "\x00",
		"Latin-1 remark": "# caf\xe9\n" + a + b,
	} {
		if got, err := tlsfiles.Pool(saved(t, content)); err != nil || !got.Equal(want) {
			t.Errorf("%s: got other authorities, or %v", name, err)
		}
	}
	for content, want := range map[string]string{a[:100] + "\n" + b: "only 1 of its 2", "\x30\x82\x01\x00": "DER"} {
		if _, err := tlsfiles.Pool(saved(t, content)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestAnEncryptedKeyIsNamed(t *testing.T) {
	t.Parallel()
	made, _ := authorityText(t)
	for kind, headers := range map[string]string{"ENCRYPTED": "", "EC": "Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\n"} {
		replace(t, made.Key, saved(t, "-----BEGIN "+kind+" PRIVATE KEY-----\n"+headers+"AAAA\n-----END "+kind+" PRIVATE KEY-----\n"))
		_, err := tlsfiles.CreateCertificate(filepath.Dir(made.Key), "node1", nil, 1)
		if err == nil || !strings.Contains(err.Error(), "encrypted with a passphrase") {
			t.Errorf("%s: got %v", kind, err)
		}
	}
}

func FuzzBundle(f *testing.F) {
	_, a := authorityText(f)
	f.Add("\uFEFF" + a + a[:100])
	f.Add(a)
	f.Fuzz(func(t *testing.T, content string) {
		if pool, err := tlsfiles.Pool(saved(t, content)); (pool == nil) == (err == nil) {
			t.Errorf("got %v and %v", pool, err)
		}
	})
}
