package config_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestTheAccountAtKeystoneHasAPasswordOrACredential(t *testing.T) {
	t.Parallel()
	const secret = "application_credential_secret_file: /s"
	for keys, refused := range map[string]string{
		"password_file: /p": "",
		`password_file: /p, username: "", user_id: u, project: "", project_id: p`: "",
		secret + ", application_credential_id: c":                                 "",
		secret + ", application_credential_name: c":                               "",
		"user_id: u":                   "password_file",
		secret:                         "application_credential_id",
		"application_credential_id: c": "application_credential_secret_file",
		secret + `, application_credential_name: c, username: ""`:    "username",
		secret + ", application_credential_id: c, password_file: /p": "password_file",
		secret + ", application_credential_id: c, project_id: p":     "project_id",
	} {
		_, err := config.Parse("n.yaml", []byte("node: n\ndeployment: d\ndata_dir: /d\nbootstrap_expect: 1\n"+
			`auth: {mode: keystone, keystone: {auth_url: "https://k", `+keys+"}}"))
		if (err == nil) != (refused == "") || err != nil && !strings.Contains(err.Error(), "auth.keystone."+refused) {
			t.Errorf("%s: got %v", keys, err)
		}
	}
}
