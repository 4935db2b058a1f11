package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestAStoreTakesTheVolumesOfOtherSitesByDefault(t *testing.T) {
	t.Parallel()
	cfg, err := config.Parse("/etc/n.yaml", []byte(minimal+`backends: [{name: f, driver: file, options: {sites: {default: /a, site-b: /b}}}]
volume_backups:
  stores:
    - {name: a, directory: here}
    - {name: b, site: far, swift: {url: "https://swift.example.org/v1/AUTH_{project}"}}
    - {name: c, for: [], directory: /old, nfs: true}
`))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{
		"default [site-b] /etc/here cinder.backup.drivers.posix.PosixBackupDriver",
		"far [default site-b]  cinder.backup.drivers.swift.SwiftBackupDriver",
		"default [] /old cinder.backup.drivers.nfs.NFSBackupDriver",
	} {
		s := cfg.VolumeBackups.Stores[i]
		if got := fmt.Sprintf("%s %v %s %s", s.Site, s.For, s.Directory, s.Service()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMistakesInStoresAreNamedWithoutSecrets(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"site: b":                                       "exactly one of",
		"directory: /d, ceph: {user: u}":                `"ceph and directory" is not allowed`,
		"directory: /d}, {name: a, directory: /e":       "no other store",
		"directory: /d, compression: bz2":               "zlib, zstd or none",
		"directory: /d, for: ['a b']":                   "for[0]",
		"s3: {url: 'http://s3.example.org'}":            "begins with https",
		"s3: {url: 'https://u:hush@s3.example.org'}":    "without a user",
		"s3: {url: 'https://s3.example.org/hush'}":      "without a path",
		"s3: {secret_key_file: hush}":                   "secret_key_file",
		"s3: {other_buckets: [a/b]}":                    "other_buckets[0]",
		"swift: {url: 'https://example.org/v1/AUTH_'}":  "URL of an account",
		"swift: {url: 'https://{project}.example.org'}": "swift.url",
		"swift: {keystone: {password_file: hush}}":      "password_file",
		"ceph: {conf: /c, user: u, keyring: hush}":      "keyring",
		"ceph: {conf: /c, user: u}, compression: zstd":  "only Ceph",
	} {
		_, err := config.Parse("f", []byte(minimal+"volume_backups: {stores: [{name: a, "+keys+"}]}\n"))
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestAStoreForAnUnknownOrItsOwnSiteIsAWarning(t *testing.T) {
	t.Parallel()
	const backends = "backends: [{name: f, driver: file, options: {sites: {default: /a, site-b: /b}}}]\n"
	for keys, want := range map[string]int{"site: site-b": 0, "site: third, for: [default]": 0, "site: third": 0, "for: [default, siteb]": 2, "site: default": 1} {
		cfg, err := config.Parse("/etc/n.yaml", []byte(minimal+backends+"volume_backups: {stores: [{name: a, directory: /d, "+keys+"}]}"))
		if err != nil || len(cfg.Warnings()) != want {
			t.Errorf("%s: got %q, %v", keys, cfg.Warnings(), err)
		}
	}
}
