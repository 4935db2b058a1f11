package auth_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/auth"
)

// loginSpy is a Keystone that keeps the login, with sorted keys and without quotes, and refuses it.
type loginSpy struct{ login string }

func (s *loginSpy) RoundTrip(r *http.Request) (*http.Response, error) {
	var request struct{ Auth map[string]any }
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		return nil, err
	}
	sorted, err := json.Marshal(request.Auth)
	s.login = strings.ReplaceAll(string(sorted), `"`, "")
	w := httptest.NewRecorder()
	w.WriteHeader(http.StatusUnauthorized)
	return w.Result(), err
}

func TestTheServiceAccountLogsInByIDsOrWithACredential(t *testing.T) {
	t.Parallel()
	const password, credential = "{identity:{methods:[password],password:{user:", "{identity:{application_credential:"
	for want, cfg := range map[string]auth.KeystoneConfig{
		password + "{id:u,password:s}}},scope:{project:{id:p}}}":                                               {UserID: "u", ProjectID: "p"},
		password + "{domain:{id:d},name:ann,password:s}}},scope:{project:{domain:{id:e},name:shop}}}":          {UserDomainID: "d", ProjectDomainID: "e"},
		credential + "{id:c,secret:s},methods:[application_credential]}}":                                      {CredentialID: "c", CredentialName: "n"},
		credential + "{name:n,secret:s,user:{id:u}},methods:[application_credential]}}":                        {CredentialName: "n", UserID: "u"},
		credential + "{name:n,secret:s,user:{domain:{name:corp},name:ann}},methods:[application_credential]}}": {CredentialName: "n"},
	} {
		spy := &loginSpy{}
		cfg.AuthURL, cfg.HTTP = "http://keystone:5000/v3", &http.Client{Transport: spy}
		cfg.Username, cfg.UserDomain, cfg.Project, cfg.ProjectDomain = "ann", "corp", "shop", "corp"
		cfg.Password = func() (string, error) { return "s", nil }
		k, err := auth.NewKeystone(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := k.Authenticate(t.Context(), "token"); err == nil || spy.login != want {
			t.Errorf("got  %s, %v\nwant %s", spy.login, err, want)
		}
	}
}
