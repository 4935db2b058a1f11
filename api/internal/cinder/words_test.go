package cinder_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// asked is a request to Cinder's API, and what Cinder 21.3.1 answers to it where the
// recorded exchanges show something else, or nothing.
type asked struct {
	method, path string
	version      string // of the request; empty for 3.70
	body         string
	status       int
	says         string // in the answer
}

// answersAs sends what is asked, and compares.
func answersAs(t *testing.T, c *apitest.Client, requests map[string]asked) {
	t.Helper()
	for name, a := range requests {
		t.Run(name, func(t *testing.T) {
			t.Helper()
			c := &apitest.Client{T: t, Handler: c.Handler, Headers: c.Headers}
			if a.version != "" {
				c = c.With("OpenStack-API-Version", "volume "+a.version)
			}
			var body any
			if a.method != http.MethodGet && a.method != http.MethodDelete {
				body = a.body
			}
			got := c.Do(a.method, a.path, body)
			if got.Status != a.status || !strings.Contains(string(got.Body), a.says) {
				t.Errorf("%s %s %s\ngot  %d %s\nwant %d %s", a.method, a.path, a.body, got.Status, got.Body, a.status, a.says)
			}
		})
	}
}

const (
	noRoute    = `"code":"404 Not Found"`                                                     // an unknown path
	noResource = `{"itemNotFound":{"code":404,"message":"The resource could not be found."}}` // a known path without a resource
	malformed  = `"message":"The server could not comply with the request since it is either malformed or otherwise incorrect."`
)

func TestWordsOfServices(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	const (
		get, put, del      = http.MethodGet, http.MethodPut, http.MethodDelete
		services, clusters = "/v3/os-services", "/v3/clusters"
	)
	answersAs(t, c, map[string]asked{
		"a binary is not looked at":       {get, clusters + "/" + apitest.ClusterAA + "?binary=cinder-scheduler", "3.26", "", 200, `"binary":"cinder-volume"`},
		"a cluster without its backend":   {get, clusters + "/mycluster", "3.26", "", 200, `"name":"mycluster@aa"`},
		"no name is every name":           {get, clusters + "?name=", "3.26", "", 200, `"name":"mycluster@aa"`},
		"a name of every backend":         {get, clusters + "?name=mycluster", "3.26", "", 200, `"name":"mycluster@aa"`},
		"a name that is blank":            {put, clusters + "/enable", "3.26", `{"name": "  "}`, 400, `"message":"An invalid 'name' value was provided. The 'name' can not be empty."`},
		"a boolean with blanks":           {get, clusters + "?is_up=%20true", "3.26", "", 400, `"message":"Value ' true' for 'is_up' is not a boolean."`},
		"no binary":                       {get, services + "?binary=", "3.26", "", 200, `{"services":[]}`},
		"two hosts":                       {get, services + "?host=vol2@aa&host=nope", "3.26", "", 200, `{"services":[]}`},
		"a service of any backend":        {put, services + "/enable", "3.26", `{"binary": "cinder-volume", "host": "vol1"}`, 200, `"host":"vol1"`},
		"a cluster of any backend":        {put, services + "/thaw", "3.26", `{"cluster": "mycluster"}`, 400, "frozen in mycluster@aa must be True to failover."},
		"neither host nor cluster":        {put, services + "/failover_host", "3.26", `{}`, 400, `"message":"Invalid input received: Host field is missing."`},
		"a collection cannot be put":      {put, services, "3.26", `{}`, 404, noRoute},
		"a collection cannot be deleted":  {del, services, "3.26", "", 404, noRoute},
		"a record cannot be posted to":    {http.MethodPost, services + "/enable", "3.26", `{}`, 404, noRoute},
		"a record is not deleted here":    {del, services + "/vol1@aa", "3.26", "", 404, noResource},
		"a collection is not posted to":   {http.MethodPost, "/v3/" + apitest.Project + "/os-services", "3.26", `{}`, 404, noResource},
		"nothing behind a project":        {get, "/v3/" + apitest.Project + "/", "3.26", "", 404, noRoute},
		"versions of another time":        {get, "/", "3.72", "", 406, "Version 3.72 is not supported by the API. Minimum is 3.0 and maximum is 3.71."},
		"a name for the service":          {get, clusters, "3.26, x", "", 200, `"clusters":`},
		"a version of more than one word": {get, clusters, "3.26 x", "", 400, malformed},
	})
}

// Cinder's recorded refusals apply to clusters that cannot fail over. Here those are
// clusters whose services have no targets and clusters with a failover in progress.
func TestWordsOfWhatCannotFailOver(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.RegisterService{Host: "plain@cc", Node: "plain", Cluster: "plaincluster@cc"})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	recorded := func(name string) string {
		var x apitest.Recording
		apitest.Load(t, "../../../scripts/test/cinder/contract/recorded"+"/services/"+name+".json", &x)
		var body struct {
			BadRequest struct{ Message string }
		}
		if err := json.Unmarshal([]byte(x.Response.Body), &body); err != nil || body.BadRequest.Message == "" {
			t.Fatalf("%s: %s, %v", name, x.Response.Body, err)
		}
		return body.BadRequest.Message
	}
	failOver := func(cluster string) apitest.Answer {
		return c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": cluster, "backend_id": "site-b"})
	}
	for _, name := range []string{"331-failover-when-disabled", "332-failover-when-not-capable"} {
		got := failOver("plaincluster@cc")
		apitest.WantStatus(t, got, http.StatusBadRequest)
		if want := strings.ReplaceAll(recorded(name), apitest.ClusterAA, "plaincluster@cc"); got.Message(t) != want {
			t.Errorf("%s: got %q, want %q", name, got.Message(t), want)
		}
	}
	if f, ok := n.Failover(); ok {
		t.Errorf("a failover was started: %+v", f)
	}
	apitest.WantStatus(t, failOver(apitest.ClusterAA), http.StatusAccepted)
	got := failOver(apitest.ClusterAA)
	apitest.WantStatus(t, got, http.StatusBadRequest)
	reason := strings.TrimPrefix(recorded("330-failover-cluster-ok-services-failing-over"), "Invalid input received: No service could be changed: ")
	reason = strings.ReplaceAll(reason, "['vol1@aa', 'vol2@aa', 'vol3@aa']", apitest.ClusterAA)
	if !strings.HasPrefix(got.Message(t), "Invalid input received: "+reason) {
		t.Errorf("got %q, want %q and which failover it is", got.Message(t), reason)
	}
}

// The server accepts the same content types as Cinder.
func TestTypesOfBodies(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	for ct, want := range map[string]int{
		"application/json": 200, "application/json; charset=utf-8": 200, "application/vnd.openstack.volume+json": 200,
		"Application/JSON": 415, "text/plain": 415, "application/x-www-form-urlencoded": 415,
	} {
		apitest.WantStatus(t, c.With("Content-Type", ct).Do(http.MethodPut, "/v3/clusters/enable", obj{"name": apitest.ClusterAA}), want)
	}
	r := c.Bare(http.MethodPut, "/v3/clusters/enable", `{"name": "mycluster@aa"}`)
	if r.Status != http.StatusBadRequest || !strings.Contains(string(r.Body), malformed) {
		t.Errorf("a body that is said to be nothing: got %d %s", r.Status, r.Body)
	}
}

// A request without a token gets the token to use, even an OPTIONS request.
func TestOptionsNeedsAToken(t *testing.T) {
	t.Parallel()
	s := apitest.NewServer(t, apitest.NewNode(t))
	stranger := &apitest.Client{T: t, Handler: apitest.Checked(t, s.Handler())}
	got := stranger.Do(http.MethodOptions, "/v3/clusters/", nil)
	apitest.WantStatus(t, got, http.StatusNoContent)
	if got.Header.Get("X-Auth-Token") != "admin:admin" || got.Header.Get("X-Server-Management-Url") != "http://example.com/v3/clusters" {
		t.Errorf("got %v", got.Header)
	}
	apitest.WantStatus(t, apitest.NewClient(t, s).Do(http.MethodOptions, "/v3/clusters", nil), http.StatusOK)
	apitest.WantStatus(t, stranger.Do(http.MethodOptions, "/", nil), http.StatusOK)
}

func TestWordsOfVolumes(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	apitest.CreateReplicatedType(t, c)
	plain := apitest.CreateVolume(t, c, obj{"size": 2, "name": "first"})
	nameless := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes/"+nameless+"/action", obj{"os-reset_status": obj{"status": "error"}}), http.StatusAccepted)
	const (
		get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
		volumes             = "/v3/volumes"
	)
	act, broken := volumes+"/"+plain+"/action", volumes+"/"+nameless+"/action"
	answersAs(t, c, map[string]asked{
		"no action is named":               {post, act, "", `{}`, 400, `"message":"Malformed request body"`},
		"two actions are named":            {post, act, "", `{"os-extend": {"new_size": 3}, "os-zzz": {}}`, 400, `"message":"Malformed request body"`},
		"a list without actions":           {post, act, "", `[]`, 400, `"message":"Malformed request body"`},
		"no body":                          {post, act, "", "", 400, `"message":"There is no such action: None. Verify the request body and Content-Type header and try again."`},
		"a text is no action":              {post, act, "", `"x"`, 404, noResource},
		"null is no action":                {post, act, "", `null`, 404, noResource},
		"a size of no digits":              {post, act, "", `{"os-extend": {"new_size": ""}}`, 400, `Value: . '' does not match '^[0-9]+$'`},
		"a size of nothing":                {post, volumes, "", `{"volume": {"size": "0"}}`, 400, "Invalid input for field/attribute size. Value: 0. 0 is less than the minimum of 1"},
		"a size beyond all":                {post, volumes, "", `{"volume": {"size": "99999999999999999999"}}`, 400, "99999999999999999999 is greater than the maximum of 2147483647"},
		"multiattach is of types":          {post, volumes, "", `{"volume": {"size": 1, "multiattach": true}}`, 400, `"message":"multiattach parameter has been removed.`},
		"created after":                    {get, volumes + "?created_at=gt:2020-01-01,lte:2999-01-01T00:00:00Z", "", "", 200, plain},
		"created before":                   {get, volumes + "?created_at=lt:2020-01-01T00:00:00", "", "", 200, `{"volumes":[]}`},
		"created at no other time":         {get, volumes + "?created_at=neq:2020-01-01&updated_at=eq:2020-01-01", "", "", 200, `{"volumes":[]}`},
		"an operator that there is not":    {get, volumes + "?created_at=zzz", "", "", 400, `"message":"Invalid zzz operator"`},
		"an invalid time":                  {get, volumes + "?updated_at=gt:zzz", "", "", 400, `"message":"Invalid zzz value"`},
		"no time":                          {get, volumes + "?updated_at=gt", "", "", 400, `"message":"Invalid gt value"`},
		"times before they were looked at": {get, volumes + "?created_at=zzz", "3.59", "", 200, plain},
		"no marker is no volume":           {get, volumes + "?marker=", "", "", 404, "Volume  could not be found."},
		"an image's properties":            {get, volumes + "?glance_metadata={'a':'b'}", "", "", 200, `{"volumes":[]}`},
		"no properties of an image":        {get, volumes + "?glance_metadata={}", "", "", 200, plain},
		"an image's properties before":     {get, volumes + "?glance_metadata={'a':'b'}", "3.3", "", 200, plain},
		"nothing to change":                {put, volumes + "/" + plain, "3.53", `{"volume": {}}`, 400, "{} is not valid under any of the given schemas"},
		"nothing to change, before":        {put, volumes + "/" + plain, "3.52", `{"volume": {}}`, 200, plain},
		"a key of metadata":                {post, volumes + "/" + plain + "/metadata", "", `{"metadata": {"a?b": "x"}}`, 400, `'a?b' does not match any of the regexes: '^[a-zA-Z0-9-_:. /]{1,255}$'`},
		"metadata before it was tagged":    {get, volumes + "/" + plain + "/metadata", "3.14", "", 200, `{"metadata": {}}`},
		"an image":                         {post, volumes, "", `{"volume": {"size": 1, "imageRef": "x"}}`, 400, "Invalid image identifier or unable to access requested image."},
		"a group that there is not":        {post, volumes, "", `{"volume": {"size": 1, "group_id": "x"}}`, 404, "Group x could not be found."},
		"a source in error":                {post, volumes, "", `{"volume": {"source_volid": "` + nameless + `"}}`, 400, "Invalid volume: Originating source volume status must be one of 'available, in-use' values"},
		"nothing to reset":                 {post, act, "", `{"os-reset_status": {}}`, 400, "Must specify 'status', 'attach_status' or 'migration_status' for update."},
		"what cannot be reset":             {post, act, "", `{"os-reset_status": {"status": "error", "zzz": 1}}`, 400, "Additional properties are not allowed ('zzz' was unexpected)"},
		"how attached it is":               {post, act, "", `{"os-reset_status": {"attach_status": "zzz"}}`, 400, "Volume attach status: zzz is invalid, valid statuses are: ['attached', 'detached']."},
		"no connector":                     {post, act, "", `{"os-initialize_connection": {"connector": null}}`, 400, "None is not of type 'object', 'string'"},
		"an attachment to detach":          {post, act, "", `{"os-detach": {"attachment_id": "zzz"}}`, 400, "'zzz' is not valid under any of the given schemas"},
		"an attachment of what is lost":    {post, "/v3/attachments", "", `{"attachment": {"volume_uuid": "` + nameless + `"}}`, 400, "Invalid volume: Volume attachments can not be created if the volume is in an error state."},
		"a mode before its time":           {post, "/v3/attachments", "3.53", `{"attachment": {"volume_uuid": "` + plain + `", "mode": "ro"}}`, 400, "Additional properties are not allowed ('mode' was unexpected)"},
		"no name is no filter":             {get, volumes + "?name=", "", "", 200, `{"volumes":[]}`},
		"a type's volumes":                 {get, volumes + "?volume_type_id=zzz", "", "", 200, `{"volumes":[]}`},
		"what is bootable":                 {get, volumes + "?bootable=junk", "", "", 400, `"message":"Invalid input received: 'bootable = junk'"`},
		"what consumes":                    {get, volumes + "?consumes_quota=junk", "", "", 400, `"message":"Value 'junk' for 'use_quota' is not a boolean."`},
		"a count before its time":          {get, volumes + "?with_count=true", "3.44", "", 200, `{"volumes":[]}`},
		"no key to sort by":                {get, volumes + "?sort=", "", "", 400, `"message":"Invalid input received: Invalid sort key"`},
		"a summary of all":                 {get, volumes + "/summary?name=first", "", "", 200, `"total_count":2`},
		"what the provider calls it":       {get, volumes + "/" + plain, "3.21", "", 200, `"provider_id":null`},
		"no name of the service":           {get, volumes + "/" + plain, "3.47", "", 200, `"provider_id":null,"replication_status"`},
		"reset in capitals":                {post, broken, "", `{"os-reset_status": {"status": "ERROR"}}`, 202, ""},
		"a list that has no count":         {get, "/v3/groups?with_count=true", "", "", 200, `{"groups":[]}`},
		"pools by what there is not":       {get, "/v3/scheduler-stats/get_pools?pool_name=x", "", "", 400, "Invalid filters pool_name are found in query options."},
		"pools before filters":             {get, "/v3/scheduler-stats/get_pools?zzz=x", "3.27", "", 200, `"name":"mycluster@aa#aa"`},
		"what a node can do":               {get, "/v3/capabilities/vol1", "", "", 200, `"namespace":"OS::Storage::Capabilities::mycluster@aa"`},
		"types, a page":                    {get, "/v3/types?limit=1", "", "", 200, `"volume_type_links":[{"href"`},
		"types, no key to sort by":         {get, "/v3/types?sort=zzz", "", "", 400, "Invalid sort key"},
		"types, public or not":             {get, "/v3/types?is_public=junk", "", "", 400, `"message":"Invalid is_public filter [junk]"`},
		"types, by name":                   {get, "/v3/types?name=nope", "", "", 200, `{"volume_types":[]}`},
		"the default type":                 {del, "/v3/types/d3fa0170-0000-4000-8000-10c557e90000", "", "", 400, "is a default volume type and cannot be deleted."},
		"a key of extra specs":             {post, "/v3/types/d3fa0170-0000-4000-8000-10c557e90000/extra_specs", "", `{"extra_specs": {"a/b": "x"}}`, 400, `'^[a-zA-Z0-9-_:.]{1,255}$'`},
		"a snapshot has no metadata":       {put, "/v3/snapshots/x", "", `{"snapshot": {"metadata": {"a": "b"}}}`, 400, "Additional properties are not allowed ('metadata' was unexpected)"},
		"a status of snapshots":            {post, "/v3/snapshots/x/action", "", `{"os-reset_status": {"status": "ZZZ"}}`, 400, "Snapshot status: ZZZ is invalid, valid statuses are: ('error', 'available', 'creating', 'deleting', 'deleted', 'updating', "},
		"snapshots had no names":           {get, "/v3/snapshots?sort=name:asc", "3.29", "", 400, "Invalid sort key"},
	})
}

// A reserved attachment is completed as in Cinder, which asks for no connector.
func TestReservedAttachmentIsCompleted(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	id := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	a := c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": id}})
	apitest.WantStatus(t, a, http.StatusOK)
	at, _ := a.At(t, "attachment", "id").(string)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/attachments/"+at+"/action", obj{"os-complete": obj{}}), http.StatusNoContent)
	if got := c.Do(http.MethodGet, "/v3/attachments/"+at, nil).At(t, "attachment", "status"); got != "attached" {
		t.Errorf("the attachment is %v", got)
	}
	if got := c.Do(http.MethodGet, "/v3/volumes/"+id, nil).At(t, "volume", "status"); got != "in-use" {
		t.Errorf("the volume is %v", got)
	}
}

// What is attached can be completed twice, and gets no snapshot without force.
func TestWordsOfAttachedVolumes(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	id := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	a := c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": id, "connector": obj{"host": "h"}}})
	apitest.WantStatus(t, a, http.StatusOK)
	at, _ := a.At(t, "attachment", "id").(string)
	for range 2 {
		apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/attachments/"+at+"/action", obj{"os-complete": obj{}}), http.StatusNoContent)
	}
	answersAs(t, c, map[string]asked{
		"a page has no links":       {http.MethodGet, "/v3/attachments?limit=1", "", "", 200, `{"attachments":[{"id":"` + at + `"`},
		"two actions are named":     {http.MethodPost, "/v3/attachments/" + at + "/action", "", `{"os-complete": {}, "os-zzz": {}}`, 400, "Malformed request body"},
		"a snapshot without force":  {http.MethodPost, "/v3/snapshots", "3.65", `{"snapshot": {"volume_id": "` + id + `"}}`, 400, "Invalid volume: Volume " + id + " status must be available, but current status is: in-use."},
		"more than a page of links": {http.MethodGet, "/v3/attachments?limit=1", "", "", 200, `]}`},
	})
}

// TestMessagesShowValuesAsPython is about texts that scripts match.
func TestMessagesShowValuesAsPython(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	for value, want := range map[string]string{
		`[1, 2.5, true, null]`:       `[1, 2.5, True, None]`,
		`{"b": "x", "a": []}`:        `{'b': 'x', 'a': []}`,
		`["it's"]`:                   `["it's"]`,
		`["it's \"so\""]`:            `['it\'s "so"']`,
		`["a\\b\n\r\t\u0001\u2028"]`: `['a\\b\n\r\t\x01\u2028']`,
		`["\ud83d\ude00é"]`:          `['😀é']`,
	} {
		got := c.Do(http.MethodPut, "/v3/os-services/freeze", `{"cluster": `+value+`}`)
		if want := "Value: " + want + ". " + want + " is not of type 'string', 'null'"; !strings.HasSuffix(got.Message(t), want) {
			t.Errorf("%s:\ngot  %s\nwant %s", value, got.Message(t), want)
		}
	}
}
