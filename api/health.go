package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	mediaText     = "text/plain"
	mediaHTML     = "text/html"
	healthyReason = "OK"
)

// confirmDeployment repeats the deployment's name if a request for / has it. A node can thus tell
// without a token whether a URL leads to its own deployment, and a stranger is not told the name.
func (s *Server) confirmDeployment(x *web.Exchange) {
	if x.Request.URL.Path == "/" && x.Request.Header.Get(client.HeaderDeployment) == s.cfg.Deployment {
		x.Header().Set(client.HeaderDeployment, s.cfg.Deployment)
	}
}

// livez answers 200 as long as the process runs.
func (s *Server) livez(x *web.Exchange) error {
	x.Bytes(http.StatusOK, web.TypeText, []byte("ok\n"))
	return nil
}

// readyz answers 200 once the node has caught up and its services know the committed
// sites.
func (s *Server) readyz(x *web.Exchange) error {
	err := s.whyNotReady()
	if err == nil {
		return s.livez(x)
	}
	code := fsm.Code(client.CodeNotReady)
	if errors.Is(err, fsm.ErrNoLeader) {
		code = fsm.ErrNoLeader
	}
	return &web.Fault{Status: http.StatusServiceUnavailable, Code: code, Message: "not ready: " + publicReason(x, err)}
}

// publicReason says why the node is not ready to a caller without a token. The error itself may name storage
// paths and addresses, so it is shown only if the whole API is open.
func publicReason(x *web.Exchange, notReady error) string {
	switch {
	case x.TrustsClients():
		return notReady.Error()
	case errors.Is(notReady, fsm.ErrNoLeader):
		return fsm.ErrNoLeader.Error()
	}
	return "the node or one of its drivers cannot serve: lockstep status shows the cause"
}

func (s *Server) whyNotReady() error {
	if s.cfg.Ready != nil {
		return s.cfg.Ready()
	}
	if !s.node.Status().Ready {
		return errors.New("the node has not caught up, or a local service has not been told the committed site")
	}
	return nil
}

// healthcheck answers GET and HEAD /healthcheck like readyz, but tolerates the failure of some
// backends. The format is that of oslo.middleware, which Cinder uses and load balancers expect.
func (s *Server) healthcheck(x *web.Exchange) error {
	x.Header().Set(web.HeaderRequestID, "req-"+x.ID)

	status, reason := http.StatusOK, healthyReason
	servesUsers := s.cfg.ServesUsers != nil && s.cfg.ServesUsers()
	if err := s.whyNotReady(); err != nil && !servesUsers {
		status, reason = http.StatusServiceUnavailable, publicReason(x, err)
	}

	if x.Request.Method == http.MethodHead {
		if status == http.StatusOK {
			status = http.StatusNoContent
		}
		x.Bytes(status, web.TypeText, nil)
		return nil
	}

	switch prefer(x.Request.Header.Values("Accept"), mediaText, mediaHTML, web.TypeJSON) {
	case mediaHTML:
		x.Bytes(status, web.TypeHTML, []byte(healthPage(reason)))
	case web.TypeJSON:
		return healthJSON(x, status, reason)
	default:
		x.Bytes(status, web.TypeText, []byte(reason))
	}
	return nil
}

// healthJSON answers with JSON as Python formats it: indented, without a final newline.
func healthJSON(x *web.Exchange, status int, reason string) error {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "    ")
	if err := enc.Encode(map[string]any{"detailed": false, "reasons": []string{reason}}); err != nil {
		return fmt.Errorf("encode %q: %w", reason, err)
	}
	x.Bytes(status, web.TypeJSON, bytes.TrimSuffix(buf.Bytes(), []byte("\n")))
	return nil
}

// healthPage returns the same page as oslo.middleware, blank lines included.
func healthPage(reason string) string {
	return "<HTML>\n<HEAD><TITLE>Healthcheck Status</TITLE></HEAD>\n<BODY>\n\n<H2>Result of 1 checks:</H2>\n" +
		"<TABLE bgcolor=\"#ffffff\" border=\"1\">\n<TBODY>\n<TR>\n\n<TH>\nReason\n</TH>\n</TR>\n<TR>\n\n    <TD>" + html.EscapeString(reason) +
		"</TD>\n\n</TR>\n</TBODY>\n</TABLE>\n<HR></HR>\n\n</BODY>\n</HTML>"
}

// prefer returns the offered media type that the Accept headers rank highest. The first
// offer wins a tie, and also if the client accepts none of them.
func prefer(accept []string, offers ...string) string {
	ranges := strings.Split(strings.Join(accept, ","), ",")
	best, most := offers[0], 0.0
	for _, offer := range offers {
		if q := quality(ranges, offer); q > most {
			best, most = offer, q
		}
	}
	return best
}

// quality returns the client's preference for a media type, from 0 to 1. The most
// specific matching range decides.
func quality(ranges []string, media string) float64 {
	general, _, _ := strings.Cut(media, "/")
	widths := []string{media, general + "/*", "*/*"}
	q, width := 0.0, len(widths)
	for _, text := range ranges {
		is, params, err := mime.ParseMediaType(text)
		at := slices.Index(widths, is)
		if err != nil || at < 0 || at >= width {
			continue
		}
		q, width = 1, at
		if given, ok := params["q"]; ok {
			q, _ = strconv.ParseFloat(given, 64) // a malformed number counts as 0
		}
	}
	return q
}
