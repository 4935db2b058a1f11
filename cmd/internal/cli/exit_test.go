package cli_test

import (
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
)

func TestExitCodes(t *testing.T) {
	t.Parallel()
	addr := node(t)
	for line, want := range map[string]struct {
		code int
		says string // on either stream
	}{
		"status":                                            {cli.ExitDone, "dev-1"},
		"failover done@b site-b -y":                         {cli.ExitDone, "failovers watch f1"},
		"failback done@b --wait":                            {cli.ExitDone, "node2@files is down; it follows"},
		"failover home@b site-b -y":                         {cli.ExitDone, "home@b already worked at site-b: nothing has changed"},
		"failover n@b site-b -y":                            {cli.ExitDone, "failover f1 of n@b to site-b"},
		"failovers watch f1":                                {cli.ExitDone, "switched to site-b, epoch 2, at 2026-11-22 12:00:01Z, after 1.5s"},
		"failovers watch f2":                                {cli.ExitError, "the array is on fire"},
		"cluster disable dev@files":                         {cli.ExitError, "broken"},
		"config validate /nowhere":                          {cli.ExitError, "no such file"},
		"agent --config /nowhere":                           {cli.ExitError, "no such file"},
		"bogus":                                             {cli.ExitUsage, "unknown command"},
		"cluster bogus":                                     {cli.ExitUsage, "unknown command"},
		"cluster shwo":                                      {cli.ExitUsage, "did you mean show?"},
		"failvoer":                                          {cli.ExitUsage, "did you mean failover?"},
		"bogus -o json":                                     {cli.ExitUsage, `{"error":"unknown command \"bogus\" for \"lockstep\"","hint":"'lockstep --help' shows the usage","exit_code":2}`},
		"failovers show none -o json":                       {cli.ExitRefused, `"exit_code":3}`},
		"status --stale":                                    {cli.ExitDone, "This is what node1 knows. It last heard from a leader 20ms ago."},
		"cluster show dev@files --stale":                    {cli.ExitDone, "This is what node1 knows."},
		"status --bogus":                                    {cli.ExitUsage, "unknown flag"},
		"status -o xml":                                     {cli.ExitUsage, "table, json, yaml"},
		"status --timeout -1s":                              {cli.ExitUsage, "negative"},
		"agent":                                             {cli.ExitUsage, "config"},
		"failover":                                          {cli.ExitUsage, "CLUSTER|HOST is missing"},
		"failover done@b site-b":                            {cli.ExitUsage, "--yes"},
		"site forget dev@files site-c":                      {cli.ExitUsage, "--yes"},
		"reprotect dev@files":                               {cli.ExitUsage, "--yes"},
		"reprotect dev@files -y":                            {cli.ExitRefused, "still writable"},
		"reprotect nope -y":                                 {cli.ExitRefused, "cluster list"},
		"failback done@b --forced":                          {cli.ExitUsage, "--yes"},
		"failback done@b --mode now":                        {cli.ExitUsage, "forced, planned"},
		"failover done@b b --to c":                          {cli.ExitUsage, "two targets"},
		"failover done@b b --allow-attached -y":             {cli.ExitUsage, "needs --group"},
		"volume create":                                     {cli.ExitUsage, "size"},
		"volume create --size 0":                            {cli.ExitUsage, "at least 1"},
		"volume extend db many":                             {cli.ExitUsage, "whole number"},
		"quota set shop":                                    {cli.ExitUsage, "RESOURCE=LIMIT is missing"},
		"quota set shop volumes=many":                       {cli.ExitUsage, `limit "many" of volumes: must be a whole number or unlimited`},
		"quota set shop volume=1":                           {cli.ExitUsage, `resource "volume": must be one of gigabytes, volumes, volumes_gold`},
		"operator autopilot set":                            {cli.ExitUsage, "nothing to set: give --voters"},
		"operator autopilot set --voters many":              {cli.ExitUsage, `--voters "many": must be 1 to 7, or default`},
		"operator autopilot set --remove-node-after=never":  {cli.ExitUsage, `--remove-node-after "never": must be a duration`},
		"operator autopilot set --replace-voter-after=soon": {cli.ExitUsage, `--replace-voter-after "soon": must be a duration`},
		"operator autopilot set --voters=9":                 {cli.ExitRefused, "voters must be 1..7, not 9"},
		"dev --dir /d --nodes 0":                            {cli.ExitUsage, "1 to 20"},
		"quorum simulate --lose north":                      {cli.ExitFragile, "no leader: 0 of 1 voter left, 1 needed"},
		"quorum simulate --lose node2":                      {cli.ExitDone, "1 of 1 voter left without node2"},
		"quorum simulate --lose mars":                       {cli.ExitUsage, "must be a node, or the key site of one: node2, north"},
		"quorum simulate":                                   {cli.ExitUsage, "lose"},
		"cluster show nope":                                 {cli.ExitRefused, "cluster list"},
		"failovers show none":                               {cli.ExitRefused, "failovers list"},
		"failovers abort f1":                                {cli.ExitRefused, "done already"},
		"failover busy@b site-b -y":                         {cli.ExitRefused, "failovers watch"},
		"volume show nope":                                  {cli.ExitRefused, "volume list"},
		"upgrade finalize":                                  {cli.ExitUsage, "--yes"},
		"upgrade finalize -y":                               {cli.ExitRefused, "install the new release"},
		"failovers watch f3":                                {cli.ExitPartly, "1 volume, node1@files (no answer)"},
		"failback partial@b --wait":                         {cli.ExitPartly, "not everything followed"},
		// These two need an answer within their timeout, even on a busy machine.
		"failovers watch f4 --timeout 2s": {cli.ExitRunning, "still promoting"},
		"thaw dev@files --timeout 2s":     {cli.ExitNoLeader, "lockstep status"},
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			code, stdout, stderr := run(t, addr, strings.Fields(line)...)
			if code != want.code {
				t.Errorf("got exit code %d, want %d", code, want.code)
			}
			if !strings.Contains(stdout+stderr, want.says) {
				t.Errorf("no output contains %q:\n%s%s", want.says, stdout, stderr)
			}
		})
	}
}

func TestNoNodeAnswers(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.NotFoundHandler())
	s.Close()
	code, _, stderr := run(t, s.URL, "status")
	if code != cli.ExitError || !strings.Contains(stderr, "LOCKSTEP_ADDR") {
		t.Errorf("got %d: %s", code, stderr)
	}
}

func TestExitCodesAreDocumented(t *testing.T) {
	t.Parallel()
	_, stdout, _ := run(t, "h:1", "help", "exit-codes")
	page, err := os.ReadFile("../../../docs/reference/exit-codes.md")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(stdout), "\n")[2:] {
		code, meaning, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if len(code) != 1 || !strings.Contains(string(page), "| "+code+" | "+meaning+" |") {
			t.Errorf("docs/reference/exit-codes.md does not explain exit code %q as %q", code, meaning)
		}
	}
}
