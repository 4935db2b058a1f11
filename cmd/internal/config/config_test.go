package config_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/hashicorp/go-hclog"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

const minimal = `node: node1
deployment: test
data_dir: /tmp/node1
bootstrap_expect: 1
`

const backend = `backends:
  - name: files
    cluster: dev@files
    driver: file
    options:
      sites: {default: /srv/a, site-b: /srv/b}
`

func TestExampleIsValidAndSaysTheDefaults(t *testing.T) {
	t.Parallel()
	got, err := config.Parse("example.yaml", []byte(config.Example()))
	if err != nil {
		t.Fatal(err)
	}
	want := config.Default()
	want.Node, want.Deployment, want.DataDir = "node1", "example", "/var/lib/lockstep"
	want.BootstrapExpect = 3
	want.Gossip.Join = []string{"127.0.0.1:9788", "127.0.0.1:9798"}
	want.Backends = got.Backends
	if !reflect.DeepEqual(got, want) {
		t.Errorf("example\n got %+v\nwant %+v", got, want)
	}
	b := got.Backends[0]
	files, err := b.File()
	if err != nil {
		t.Fatal(err)
	}
	if b.Host(got.Node) != "node1@files" || b.Cluster != "prod@files" || files.Sites["site-b"] != "/srv/lockstep/site-b" || files.BlockSize != 65536 {
		t.Errorf("backend %+v with options %+v", b, files)
	}
}

func TestMinimalConfigurationTakesDefaults(t *testing.T) {
	t.Parallel()
	got, err := config.Parse("f", []byte(minimal+"raft:\n  timing:\n    heartbeat: 1s\n    election: 1s\n"))
	if err != nil {
		t.Fatal(err)
	}
	want := config.Default()
	want.Node, want.Deployment, want.DataDir, want.BootstrapExpect = "node1", "test", "/tmp/node1", 1
	want.Raft.Timing.Heartbeat, want.Raft.Timing.Election = time.Second, time.Second
	if !reflect.DeepEqual(got, want) {
		t.Errorf("\n got %+v\nwant %+v", got, want)
	}
}

// An address needs no quotes, wherever it stands.
func TestAddressesWithoutQuotes(t *testing.T) {
	t.Parallel()
	want := []string{"127.0.0.1:9788", "192.0.2.7:9778", "node3:9778"}
	for _, join := range []string{
		"gossip:\n  join:\n    - 127.0.0.1:9788\n    - 192.0.2.7:9778\n    - node3:9778\n",
		"gossip:\n  join: [127.0.0.1:9788, 192.0.2.7:9778, node3:9778]\n",
		"gossip: {join: [127.0.0.1:9788, 192.0.2.7:9778,\n  node3:9778 ], listen: 127.0.0.1:9778}\n",
		"gossip: {join: ['127.0.0.1:9788', \"192.0.2.7:9778\", node3:9778]}\n",
	} {
		got, err := config.Parse("f", []byte(minimal+join))
		if err != nil || !slices.Equal(got.Gossip.Join, want) {
			t.Errorf("%s: got %q, %v", join, got.Gossip.Join, err)
		}
	}
}

// The message for every mistake names the key, and the line if there is one.
func TestMistakes(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		content string
		line    int
		says    []string
	}{
		"empty":                               {"", 0, []string{"config example"}},
		"not a mapping":                       {"just words", 1, nil},
		"text for a section":                  {minimal + "openstack:\n  staging: /tmp\n", 6, []string{"staging", "keys and values"}},
		"broken syntax":                       {"node: [1\n", 1, nil},
		"unknown key":                         {minimal + "sitte: s1\n", 5, []string{`unknown field "sitte": did you mean "site"?`}},
		"quite unknown key":                   {minimal + "gossip:\n  peers: [h]\n", 6, []string{"peers", "must be one of advertise, join, key_file, listen"}},
		"unknown nested key":                  {minimal + "raft:\n  timing:\n    heart_beat: 1s\n", 7, []string{"heart_beat", `mean "heartbeat"?`}},
		"unknown backend key":                 {minimal + "backends:\n  - name: a\n    drivers: file\n", 7, []string{"drivers", `mean "driver"?`}},
		"unknown driver option":               {minimal + strings.Replace(backend, "sites", "site", 1), 10, []string{`mean "sites"?`}},
		"duplicate key":                       {minimal + "node: node2\n", 5, []string{"node"}},
		"wrong type":                          {minimal + "voters: many\n", 5, []string{"voters", "many", "whole number"}},
		"list instead of a word":              {minimal + "log_level: [info]\n", 5, []string{"log_level: a list is not allowed: text"}},
		"key in a list of addresses":          {minimal + "gossip: {join: [h: 1]}\n", 5, []string{"a key with a value is not allowed here: text", "quotes"}},
		"bad duration":                        {minimal + "lease:\n  duration: 3 seconds\n", 6, []string{"3 seconds", "300ms"}},
		"duration without unit":               {minimal + "lease:\n  duration: 3\n", 6, []string{"3", "unit"}},
		"bad duration in driver":              {minimal + backend + "      promote_delay: soon\n", 11, []string{"soon"}},
		"no node":                             {"deployment: d\ndata_dir: /d\nbootstrap_expect: 1\n", 0, []string{"node is missing"}},
		"no deployment":                       {"node: d\ndata_dir: /d\nbootstrap_expect: 1\n", 0, []string{"deployment is missing"}},
		"no data_dir":                         {"node: d\ndeployment: d\nbootstrap_expect: 1\n", 0, []string{"data_dir is missing"}},
		"bad node name":                       {strings.Replace(minimal, "node1", "node@1", 1), 1, []string{"node", "node@1", "letters"}},
		"bad level":                           {minimal + "log_level: loud\n", 5, []string{"log_level", "loud", "debug"}},
		"bad log format":                      {minimal + "log_format: xml\n", 5, []string{"log_format", "xml", "text, json"}},
		"bad store":                           {minimal + "raft:\n  log_store: files\n", 6, []string{"raft.log_store", "files", "wal, boltdb"}},
		"no node to join":                     {"node: n\ndeployment: d\ndata_dir: /d\nbootstrap_expect: 3\n", 0, []string{"gossip.join"}},
		"bootstrap_expect above voters":       {minimal[:len(minimal)-2] + "5\nvoters: 3\ngossip: {join: ['h:1']}\n", 4, []string{"bootstrap_expect", "5", "3"}},
		"bad join":                            {minimal + "gossip:\n  join:\n    - h:1\n    - nowhere\n", 8, []string{"gossip.join[1]", "nowhere", "host:port"}},
		"port too high":                       {minimal + "api:\n  listen: 127.0.0.1:99999\n", 6, []string{"api.listen", "99999"}},
		"API on a public address without TLS": {minimal + "api:\n  listen: 192.0.2.1:9776\n", 6, []string{"api.listen", "loopback", "insecure: true"}},
		"variable without its end":            {minimal + "audit:\n  directory: /${NODE/audit\n", 6, []string{"audit.directory", "${NAME}"}},
		"variable without braces":             {minimal + "gossip:\n  listen: $POD_IP:9778\n", 6, []string{"gossip.listen", "${NAME}"}},
		"Raft listens on all addresses":       {minimal + "insecure: true\nraft:\n  listen: 0.0.0.0:9777\n", 7, []string{"raft.advertise", "raft.listen"}},
		"same address twice":                  {minimal + "raft:\n  listen: 127.0.0.1:9776\n", 6, []string{"raft.listen", "api.listen"}},
		"grace too short":                     {minimal + "lease:\n  grace: 2s\n", 6, []string{"lease.grace", "2s", "2.8"}},
		"clock error":                         {minimal + "lease:\n  clock_error: 2\n", 6, []string{"lease.clock_error", "0.1"}},
		"heartbeat":                           {minimal + "raft:\n  timing:\n    heartbeat: 1ms\n", 7, []string{"raft.timing.heartbeat", "50ms"}},
		"trailing logs":                       {minimal + "raft:\n  timing:\n    trailing_logs: 999\n", 7, []string{"raft.timing.trailing_logs", "1000"}},
		"attempts":                            {minimal + "failover:\n  attempts: 0\n", 6, []string{"failover.attempts", "1 to 1000"}},
		"cluster with another backend's name": {minimal + strings.Replace(backend, "dev@files", "dev@other", 1), 7, []string{"backends[0].cluster", "dev@other", "@files"}},
		"tag":                                 {minimal + "backends: !list x\n", 5, []string{"a tag is not allowed"}},
		"no driver":                           {minimal + "backends:\n  - name: a\n", 6, []string{"backends[0].driver", "file"}},
		"unknown driver":                      {minimal + "backends:\n  - name: a\n    driver: rbd\n", 7, []string{"backends[0].driver", "rbd", "file"}},
		"two backends with one name":          {minimal + "backends:\n  - &b\n    name: a\n    driver: file\n    options: {sites: {default: /a}}\n  - *b\n", 0, []string{"backends[1].name"}},
		"too many voters":                     {minimal + "voters: 9\n", 5, []string{"voters", "9", "1 to 7"}},
		"replacement at once":                 {minimal + "replace_voter_after: 1ms\n", 5, []string{"replace_voter_after", "1ms", "1s to 24h"}},
		"removal after a short absence":       {minimal + "remove_node_after: 10m\n", 5, []string{"remove_node_after", "10m0s", "1h to 8760h"}},
		"too many audit files":                {minimal + "audit: {files: 1001}\n", 5, []string{"audit.files", "1001", "0 to 1000"}},
		"relative site":                       {minimal + strings.Replace(backend, "/srv/b", "srv/b", 1), 10, []string{"site-b", "srv/b", "absolute"}},
		"site in the data directory's place":  {minimal + strings.Replace(backend, "/srv/b", "/tmp/node1/", 1), 10, []string{"sites.site-b", "/tmp/node1", "data_dir"}},
		"no primary":                          {minimal + strings.Replace(backend, "default:", "main:", 1), 10, []string{"default"}},
		"odd block size":                      {minimal + backend + "      block_size: 1000\n", 11, []string{"block_size", "1000"}},
		"webhook without TLS":                 {minimal + "webhooks:\n  pager:\n    url: http://a.example/token\n    secret_file: /s\n", 7, []string{"webhooks.pager.url", `"http://a.example"`, "insecure: true"}},
		"webhook without a secret":            {minimal + "webhooks:\n  pager:\n    url: https://a.example/\n", 7, []string{"webhooks.pager.secret_file is missing"}},
		"webhook with a program and a URL":    {minimal + "webhooks:\n  pager: {url: 'https://a/', exec: /bin/true}\n", 6, []string{"webhooks.pager.exec", "without url"}},
		"webhook with another kind":           {minimal + "webhooks:\n  pager:\n    url: http://127.0.0.1/\n    secret_file: /s\n    events: [volume]\n", 9, []string{"events[0]", "volume", "failover"}},
		"webhook that gives up at once":       {minimal + "webhooks:\n  pager: {url: 'https://a/', secret_file: /s, expiry: 1s}\n", 6, []string{"expiry", "1m0s"}},
		"traces without TLS":                  {minimal + "traces:\n  url: http://a.example:4318/v1/traces\n", 6, []string{"traces.url", `"http://a.example:4318"`, "insecure: true"}},
		"relative CA of the collector":        {minimal + "traces:\n  ca: a.pem\n", 6, []string{"traces.ca", "a.pem", "absolute"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := config.Parse("node.yaml", []byte(tc.content))
			if err == nil {
				t.Fatal("got no error")
			}
			bad, ok := errors.AsType[*config.Error](err)
			if !ok {
				t.Fatalf("got %T: %v", err, err)
			}
			if tc.line != 0 && bad.Line != tc.line {
				t.Errorf("got line %d, want %d: %v", bad.Line, tc.line, err)
			}
			for _, want := range tc.says {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q does not contain %q", err, want)
				}
			}
		})
	}
}

func TestAllMistakesAreReportedAtOnce(t *testing.T) {
	t.Parallel()
	_, err := config.Parse("f", []byte("node: a b\nlog_level: loud\n"))
	for _, want := range []string{"node", "deployment", "data_dir", "log_level"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v does not contain %q", err, want)
		}
	}
}

// Error messages never quote the file: a driver's options may contain a password anywhere.
func TestErrorsShowNoLineOfTheFile(t *testing.T) {
	t.Parallel()
	const secret = "hunter2hunter2"
	broken := []string{
		minimal + "vorters: 3\n# " + secret + "\n",
		minimal + "# " + secret + "\nvorters: [\n",
		minimal + "voters: many # " + secret + "\n",
		minimal + "backends:\n- name: b\n  driver: file\n  options:\n    password: " + secret + "\n    colour: {\n",
		minimal + "backends:\n- name: b\n  driver: file\n  options:\n    promote_delay: soon\n    sites: {default: /" + secret + "}\n",
		minimal + "backends:\n- name: b\n  options:\n    password: *" + secret + "\n",
		minimal + "backends:\n- name: b\n  options:\n    password: !" + secret + "\n",
		minimal + "backends:\n- name: b\n  options:\n    password: |" + secret + "\n",
		minimal + "backends:\n- name: b\n  options:\n    password: @" + secret + "\n",
		minimal + "backends:\n- name: b\n  driver: rbd\n  secrets: {password: " + secret + "}\n",
		minimal + "lease: {duration: [" + secret + "]}\n" + minimal,
		minimal + "webhooks: {a: {url: 'http://a.example/" + secret + "', secret_file: /s}}\n",
		minimal + "webhooks: {a: {url: 'https://user:" + secret + "@a.example/', secret_file: /s}}\n",
		minimal + "traces: {url: 'http://a.example/" + secret + "'}\n",
	}
	for _, content := range broken {
		_, err := config.Parse("node.yaml", []byte(content))
		if err == nil || strings.Contains(err.Error(), secret) || !strings.Contains(err.Error(), "node.yaml:") {
			t.Errorf("%s\nreturns the error %v", content, err)
		}
	}
	var options struct {
		Port int `yaml:"port"`
	}
	for _, content := range []string{`{"password": "` + secret + `", "port": "x"}`, `{"password": "` + secret + `", `, `{"port": 1, "password": "` + secret + `"}`} {
		if err := config.DecodeOptions([]byte(content), &options); err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("%s returns the error %v", content, err)
		}
	}
}

func TestLoad(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "node.yaml")
	if _, err := config.Load(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing file: got %v", err)
	}
	if err := os.WriteFile(path, []byte(minimal), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load(path)
	if err != nil || cfg.Node != "node1" {
		t.Errorf("got %+v, %v", cfg, err)
	}
	if err := os.WriteFile(path, make([]byte, 2<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := config.Load(path); err == nil || !strings.Contains(err.Error(), "larger") {
		t.Errorf("a huge file: got %v", err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(config.Example()))
	f.Add([]byte(minimal + backend))
	f.Add([]byte("a: &a [*a]\n"))
	f.Add([]byte("backends: !a b\n")) // without the check for tags, the library panics on this
	f.Fuzz(func(_ *testing.T, content []byte) {
		if _, err := config.Parse("f", content); err != nil {
			_ = err.Error()
		}
	})
}

// A relative data directory does not depend on the directory in which the agent starts.
func TestRelativeDataDirIsBesideTheFile(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{"data": "/etc/lockstep/data", "../d": "/etc/d", "/var/lib/n": "/var/lib/n"} {
		cfg, err := config.Parse("/etc/lockstep/n.yaml", []byte("node: n\ndeployment: d\ndata_dir: "+written+"\nbootstrap_expect: 1\naudit: {directory: "+written+"}\n"))
		if err != nil || cfg.DataDir != want || cfg.AuditDir() != want {
			t.Errorf("%s: %q, %q, %v", written, cfg.DataDir, cfg.AuditDir(), err)
		}
	}
}

// Every log level that the configuration accepts has an effect, and 1 to 7 nodes can start
// a deployment.
func TestAcceptedValues(t *testing.T) {
	t.Parallel()
	levels := map[hclog.Level]bool{}
	for _, name := range config.LogLevels() {
		cfg, err := config.Parse("f", []byte(minimal+"log_level: "+name+"\n"))
		if level := cfg.Level(); err != nil || level == hclog.NoLevel || levels[level] {
			t.Errorf("log_level %s: %v, %v", name, level, err)
		}
		levels[cfg.Level()] = true
	}
	if cfg, err := config.Parse("f", []byte(minimal+"log_level: warn\n")); err != nil || cfg.Level() != hclog.Warn {
		t.Errorf("log_level warn: %v, %v", cfg.Level(), err)
	}
	for count := -1; count <= 8; count++ {
		_, err := config.Parse("f", fmt.Appendf(nil, "node: n\ndeployment: d\ndata_dir: /d\nbootstrap_expect: %d\ngossip: {join: ['h:1']}\n", count))
		if (err == nil) != (count >= 0 && count <= 7) {
			t.Errorf("bootstrap_expect %d: %v", count, err)
		}
	}
}

// The schema accepts the example, rejects what the configuration rejects, and describes
// every key.
func TestSchema(t *testing.T) {
	t.Parallel()
	text, err := config.Schema()
	if err != nil {
		t.Fatal(err)
	}
	undescribed(t, "", text)
	encoded, err := json.Marshal(text)
	if err != nil {
		t.Fatal(err)
	}
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(encoded))
	if err != nil {
		t.Fatal(err)
	}
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("config.json", document); err != nil {
		t.Fatal(err)
	}
	schema, err := compiler.Compile("config.json")
	if err != nil {
		t.Fatal(err)
	}
	for content, valid := range map[string]bool{
		config.Example(): true, minimal + backend: true,
		minimal + "log_level: loud\n": false, minimal + "loglevel: info\n": false, minimal + "voters: many\n": false,
		minimal + "lease: {duration: 3}\n": false, "node: n\n": false,
	} {
		var value any
		if err := yaml.Unmarshal([]byte(content), &value); err != nil {
			t.Fatal(err)
		}
		if err := schema.Validate(value); (err == nil) != valid {
			t.Errorf("%s\n%v", content, err)
		}
		if _, err := config.Parse("f", []byte(content)); (err == nil) != valid {
			t.Errorf("the schema and Parse disagree about\n%s\n%v", content, err)
		}
	}
}

// undescribed reports every key of a schema that has no description.
func undescribed(t *testing.T, at string, schema map[string]any) {
	t.Helper()
	keys, _ := schema["properties"].(map[string]any)
	for key, value := range keys {
		inner, ok := value.(map[string]any)
		if !ok || inner["properties"] == nil && inner["description"] == nil {
			t.Errorf("%s%s has no description", at, key)
		}
		undescribed(t, at+key+".", inner)
		if items, ok := inner["items"].(map[string]any); ok {
			undescribed(t, at+key+"[0].", items)
		}
	}
}

func TestDefaultGraceGrowsWithTheLease(t *testing.T) {
	t.Parallel()
	for _, field := range []string{"duration: 10s", "kill: 3s", "clock_error: 0.05"} {
		cfg, err := config.Parse("node.yaml", []byte(minimal+"lease:\n  "+field+"\n"))
		if timing := cfg.Lease.Timing(); err != nil || timing.Grace < timing.LeastGrace(timing.Span()) {
			t.Errorf("%s: %+v, %v", field, timing, err)
		}
	}
}
