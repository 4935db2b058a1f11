package openrc_test

import (
	"encoding/json"
	"encoding/pem"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/openrc"
)

var compare = flag.String("openstack", "", "path of the command openstack, which must then send the same requests")

// user is the environment and the home of somebody who logs in. In both, URL stands for the
// address of Keystone, and HOME for the home.
type user struct {
	env   string
	files map[string]string
}

const cloudsFile, secureFile = ".config/openstack/clouds.yaml", ".config/openstack/secure.yaml"

func withClouds(env, content string) user { return user{env, map[string]string{cloudsFile: content}} }

// setUp writes the files, and returns the variables.
func (u user) setUp(t *testing.T, url string) []string {
	t.Helper()
	home := t.TempDir()
	fill := strings.NewReplacer("=URL", "="+url+"/v3", " URL", " '"+url+"/v3'", "=HOME", "="+home).Replace
	for name, content := range u.files {
		path := filepath.Join(home, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(fill(content)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return strings.Split(fill("HOME=HOME "+u.env), " ")
}

func logIn(t *testing.T, env []string) (string, error) {
	t.Helper()
	values := map[string]string{}
	for _, pair := range env {
		name, value, _ := strings.Cut(pair, "=")
		values[name] = value
	}
	s, err := openrc.Find(func(name string) string { return values[name] })
	if s == nil {
		return "", err
	}
	return s.LogIn(t.Context())
}

// keystone returns a server that is not started yet, and the logins that it gets. It refuses
// the password hunter2, and repeats it.
func keystone(t *testing.T) (*httptest.Server, chan string) {
	t.Helper()
	logins := make(chan string, 8)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			_, _ = fmt.Fprintf(w, `{"version": {"id": "v3.14", "status": "stable", "links": [{"rel": "self", "href": "http://%s/v3"}]}}`, r.Host)
			return
		}
		var request struct{ Auth map[string]any }
		_ = json.NewDecoder(r.Body).Decode(&request) // the test compares it
		sorted, _ := json.Marshal(request.Auth)
		login := strings.ReplaceAll(string(sorted), `"`, "")
		logins <- login
		if strings.Contains(login, "hunter2") {
			http.Error(w, login, http.StatusUnauthorized)
			return
		}
		project := `, "project": {"id": "p"}`
		if strings.Contains(login, "homeless") {
			project = ""
		}
		w.Header().Set("X-Subject-Token", "issued")
		w.WriteHeader(http.StatusCreated)
		_, _ = io.WriteString(w, `{"token": {"expires_at": "2999-01-01T00:00:00.000000Z", "user": {"id": "u"}, "catalog": []`+project+`}}`)
	}))
	server.Config.ErrorLog = hclog.NewNullLogger().StandardLogger(nil)
	t.Cleanup(server.Close)
	return server, logins
}

const (
	ann    = "OS_AUTH_URL=URL OS_USERNAME=ann OS_PASSWORD=pw"
	boss   = "OS_AUTH_URL=URL OS_USERNAME=boss OS_PASSWORD=pw OS_USER_DOMAIN_NAME=corp OS_PROJECT_NAME=admin OS_PROJECT_DOMAIN_NAME=corp"
	east   = "clouds:\n  east:\n    auth:\n      auth_url: URL\n      username: ann\n      password: pw\n      project_name: shop\n"
	asAnn  = "{identity:{methods:[password],password:{user:{domain:{id:default},name:ann,password:pw}}}"
	inShop = ",scope:{project:{domain:{id:default},name:shop}}}"
	byID   = "{identity:{application_credential:{id:c1,secret:s},methods:[application_credential]}}"
)

func TestKeystoneGetsTheLoginThatOpenstackSends(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		user
		want string
		ours bool // openstack refuses this, or changes a value
	}{
		"no domain":          {user: user{env: ann + " OS_PROJECT_NAME=shop"}, want: asAnn + inShop},
		"tenant":             {user: user{env: ann + " OS_TENANT_NAME=shop"}, want: asAnn + inShop},
		"default domain":     {user: user{env: ann + " OS_PROJECT_NAME=shop OS_DEFAULT_DOMAIN=d1"}, want: strings.ReplaceAll(asAnn+inShop, "default", "d1")},
		"one domain":         {user: user{env: ann + " OS_PROJECT_NAME=shop OS_DOMAIN_NAME=corp"}, want: strings.ReplaceAll(asAnn+inShop, "id:default", "name:corp")},
		"default project":    {user: user{env: ann}, want: asAnn + "}"},
		"system":             {user: user{env: ann + " OS_SYSTEM_SCOPE=all"}, want: asAnn + ",scope:{system:{all:true}}}"},
		"system and project": {user: user{env: ann + " OS_SYSTEM_SCOPE=all OS_PROJECT_NAME=shop"}, want: asAnn + inShop},
		"trust":              {user: user{env: ann + " OS_TRUST_ID=t1"}, want: asAnn + ",scope:{OS-TRUST:trust:{id:t1}}}"},
		"ids win": {
			user: user{env: boss + " OS_USER_ID=u1 OS_PROJECT_ID=p1"},
			want: "{identity:{methods:[password],password:{user:{id:u1,password:pw}}},scope:{project:{id:p1}}}",
		},
		"credential after a password": {
			user: user{env: "OS_AUTH_URL=URL OS_USERNAME=boss OS_PASSWORD=pw OS_USER_DOMAIN_NAME=corp OS_AUTH_TYPE=v3applicationcredential " +
				"OS_APPLICATION_CREDENTIAL_ID=c1 OS_APPLICATION_CREDENTIAL_SECRET=s"},
			want: byID,
		},
		"credential after a password and its project": {
			user: user{env: boss + " OS_AUTH_TYPE=v3applicationcredential OS_APPLICATION_CREDENTIAL_ID=c1 OS_APPLICATION_CREDENTIAL_SECRET=s"},
			want: byID, ours: true,
		},
		"password after a credential": {
			user: user{env: ann + " OS_PROJECT_NAME=shop OS_AUTH_TYPE=password OS_APPLICATION_CREDENTIAL_ID=c1 OS_APPLICATION_CREDENTIAL_SECRET=s"},
			want: asAnn + inShop,
		},
		"credential without a type": {
			user: user{env: "OS_AUTH_URL=URL OS_APPLICATION_CREDENTIAL_ID=c1 OS_APPLICATION_CREDENTIAL_SECRET=s"}, want: byID, ours: true,
		},
		"credential by name": {
			user: user{env: ann + " OS_USER_DOMAIN_NAME=corp OS_AUTH_TYPE=v3applicationcredential OS_APPLICATION_CREDENTIAL_NAME=ci OS_APPLICATION_CREDENTIAL_SECRET=s"},
			want: "{identity:{application_credential:{name:ci,secret:s,user:{domain:{name:corp},name:ann}},methods:[application_credential]}}",
		},
		"token after a password": {
			user: user{env: ann + " OS_AUTH_TYPE=v3token OS_TOKEN=t OS_PROJECT_ID=p1"},
			want: "{identity:{methods:[token],token:{id:t}},scope:{project:{id:p1}}}",
		},
		"cloud": {user: withClouds("OS_CLOUD=east", east), want: asAnn + inShop},
		"cloud from another editor": {
			user: withClouds("OS_CLOUD=east", "\ufeff---\r\n"+strings.ReplaceAll(east, "\n", "\r\n")), want: asAnn + inShop,
		},
		"cloud with a number and a last separator": {
			user: withClouds("OS_CLOUD=east", strings.Replace(east, "pw", "0123", 1)+"---\n"),
			want: strings.Replace(asAnn, "pw", "0123", 1) + inShop, ours: true,
		},
		"cloud in JSON with tabs": {
			user: user{"OS_CLOUD=east", map[string]string{
				".config/openstack/clouds.json": "{\n\t\"clouds\": {\n\t\t\"east\":{\"auth\":{\n\t\t\t\"auth_url\": URL,\n\t\t\t\"username\":\"ann\",\"password\":\t\"pw\"\n\t\t}}\n\t}\n}\n",
			}},
			want: asAnn + "}", ours: true,
		},
		"cloud with a password that looks like a boolean": {
			user: withClouds("OS_CLOUD=east", strings.Replace(east, "pw", "True", 1)),
			want: strings.Replace(asAnn, "pw", "True", 1) + inShop, ours: true,
		},
		"cloud with a password in a block": {
			user: withClouds("OS_CLOUD=east", strings.Replace(east, "pw", ">-\n        pw", 1)), want: asAnn + inShop,
		},
		"cloud with a merge": {
			user: withClouds("OS_CLOUD=east", "x: &x {auth_url: URL, username: boss, password: pw}\nclouds: {east: {auth: {username: ann, <<: *x, project-name: shop}}}"),
			want: asAnn + inShop,
		},
		"cloud and variables": {
			user: withClouds("OS_CLOUD=east OS_PASSWORD=new OS_PROJECT_NAME=other", east), want: strings.Replace(asAnn, "pw", "new", 1) + inShop,
		},
		"cloud with a credential": {
			user: withClouds("OS_CLOUD=east OS_USERNAME=boss OS_PASSWORD=pw OS_USER_DOMAIN_NAME=corp",
				"clouds: {east: {auth_type: v3applicationcredential, auth: {auth_url: URL, application_credential_id: c1, application_credential_secret: s}}}"),
			want: byID,
		},
		"cloud with regions": {
			user: withClouds("OS_CLOUD=east OS_REGION_NAME=two", east+"    regions: [one, {name: two, values: {auth: {password: new}}}]\n"),
			want: strings.Replace(asAnn, "pw", "new", 1) + inShop,
		},
		"cloud in three files": {
			user: user{"OS_CLOUD=east OS_CLIENT_CONFIG_FILE=HOME/mine.json", map[string]string{
				"mine.json":                           `{"clouds": {"east": {"profile": "p", "auth": {"username": "ann", "password": "old"}}}}`,
				secureFile:                            "clouds: {east: {auth: {password: pw}}}",
				".config/openstack/clouds-public.yml": "public-clouds: {p: {auth: {auth_url: URL, username: guest, project_name: shop}}}",
			}},
			want: asAnn + inShop,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, logins := keystone(t)
			server.Start()
			env := tc.setUp(t, server.URL)
			if token, err := logIn(t, env); token != "issued" || err != nil {
				t.Fatalf("got %q, %v", token, err)
			}
			if got := <-logins; got != tc.want {
				t.Errorf("got  %s\nwant %s", got, tc.want)
			}
			if *compare == "" || tc.ours {
				return
			}
			theirs := exec.CommandContext(t.Context(), *compare, "token", "issue")
			theirs.Env = append([]string{"OS_IDENTITY_API_VERSION=3"}, env...) // without it, openstack has no default domain
			if out, err := theirs.CombinedOutput(); len(logins) == 0 {
				t.Fatalf("openstack: %v: %s", err, out)
			}
			if got := <-logins; got != tc.want {
				t.Errorf("openstack sends %s\nwant %s", got, tc.want)
			}
		})
	}
}

func TestAFailedLoginNamesTheCauseAndNoSecret(t *testing.T) {
	t.Parallel()
	password := func(text string) user { return withClouds("OS_CLOUD=east", strings.Replace(east, "pw", text, 1)) }
	for want, u := range map[string]user{
		"OS_PASSWORD is missing":                      {env: "OS_AUTH_URL=URL OS_USERNAME=ann"},
		"OS_USERNAME is missing":                      {env: "OS_AUTH_URL=URL OS_PASSWORD=hunter2"},
		"OS_PROJECT_NAME is missing":                  {env: ann + " OS_USERNAME=homeless"},
		"OS_APPLICATION_CREDENTIAL_ID is missing":     {env: boss + " OS_AUTH_TYPE=v3applicationcredential"},
		"OS_APPLICATION_CREDENTIAL_SECRET is missing": {env: boss + " OS_AUTH_TYPE=v3applicationcredential OS_APPLICATION_CREDENTIAL_ID=c1"},
		`OS_AUTH_TYPE is "v3oidcpassword"`:            {env: boss + " OS_AUTH_TYPE=v3oidcpassword"},
		`OS_SYSTEM_SCOPE is "yes"`:                    {env: ann + " OS_SYSTEM_SCOPE=yes"},
		"OS_TRUST_ID and a project":                   {env: boss + " OS_TRUST_ID=t1"},
		"OS_AUTH_URL must be a URL":                   {env: ann + " OS_AUTH_URL=ann:hunter2@%"},
		"carriage return":                             {env: ann + " OS_AUTH_URL=URL\r"},
		"OS_PASSWORD ends with a carriage return":     {env: ann + " OS_PASSWORD=hunter2\r"},
		"OS_CACERT: open":                             {env: ann + " OS_CACERT=HOME/none.pem"},
		"OS_CERT and its key":                         {env: ann + " OS_CERT=HOME/none.pem"},
		"encrypted with a passphrase": {ann + " OS_CERT=HOME/key.pem", map[string]string{
			"key.pem": string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("x")})),
		}},
		"a tag is not allowed":                        password("!hunter2"),
		"not valid YAML: indent":                      password(`"hunter2`),
		"put values with special":                     password("hunter2: x"),
		"answered 401":                                password("hunter2"),
		`no such cloud, only ["east"]`:                withClouds("OS_CLOUD=west", east),
		`username of cloud "east" in`:                 withClouds("OS_CLOUD=east", "clouds: {east: }"),
		`profile "p"`:                                 withClouds("OS_CLOUD=east", "clouds: {east: {profile: p}}"),
		`OS_REGION_NAME "two"`:                        withClouds("OS_CLOUD=east OS_REGION_NAME=two", east+"    regions: [one]\n"),
		"clouds.yaml:1: a value is of the wrong kind": withClouds("OS_CLOUD=east", "clouds: {east: {auth: hunter2}}"),
		"no complete anchor":                          password("*hunter2"),
		"clouds.yaml:6: not valid YAML":               password("@hunter2"),
		"a key occurs twice":                          password("hunter2\n      password: hunter2"),
		"a second document":                           withClouds("OS_CLOUD=east", east+"---\n"+east),
		"nested deeper than":                          password(strings.Repeat("[", 200_000)),
		"larger than":                                 password(strings.Repeat("x", 1<<20)),
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			server, _ := keystone(t)
			server.Start()
			_, err := logIn(t, u.setUp(t, server.URL))
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestSomeTypesNeedNoKeystone(t *testing.T) {
	t.Parallel()
	server, logins := keystone(t)
	server.Start()
	for env, want := range map[string]string{
		"OS_USERNAME=ann": "", boss + " OS_AUTH_TYPE=none": "", boss + " OS_AUTH_TYPE=noauth": "", boss + " OS_AUTH_TYPE=admin_token OS_TOKEN=t": "t",
	} {
		if got, err := logIn(t, user{env: env}.setUp(t, server.URL)); got != want || err != nil || len(logins) > 0 {
			t.Errorf("%s: got %q, %v after %d logins, want %q", env, got, err, len(logins), want)
		}
	}
}

func TestKeystoneIsVerifiedAsTheSettingsSay(t *testing.T) {
	t.Parallel()
	server, _ := keystone(t)
	server.StartTLS()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	for _, tc := range []struct{ env, more, says string }{
		{env: ann, says: "name its CA in OS_CACERT"},
		{env: ann + " OS_CACERT=HOME/ca.pem"},
		{env: ann + " OS_INSECURE=True"},
		{env: "OS_CLOUD=east OS_INSECURE=true", says: "name its CA in cacert of cloud"},
		{env: "OS_CLOUD=east OS_CACERT=HOME/ca.pem"},
		{env: "OS_CLOUD=east", more: "    cacert: ~/ca.pem"},
		{env: "OS_CLOUD=east", more: "    verify: no"},
	} {
		_, err := logIn(t, user{tc.env, map[string]string{"ca.pem": ca, cloudsFile: east + tc.more}}.setUp(t, server.URL))
		if (err == nil) != (tc.says == "") || !strings.Contains(fmt.Sprint(err), tc.says) {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}

func FuzzCloudsFile(f *testing.F) {
	f.Add(east + "    regions: [one, {name: two, values: {verify: false}}]\n---\n")
	f.Add("x: &x {a: *x}\nclouds: {east: {<<: *x, auth: *x, profile: p}}")
	path := filepath.Join(f.TempDir(), "clouds.yaml")
	env := map[string]string{"OS_CLOUD": "east", "OS_CLIENT_CONFIG_FILE": path}
	f.Fuzz(func(t *testing.T, content string) {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if s, err := openrc.Find(func(name string) string { return env[name] }); (s == nil) == (err == nil) {
			t.Errorf("got %v, %v", s, err)
		}
	})
}
