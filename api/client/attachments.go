package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
)

// Attachment says which server has a connection to a volume, and where that leads.
//
//openapi:name attachment_site
type Attachment struct {
	Naming

	ID         string `json:"id" see:"id"`
	VolumeID   string `json:"volume_id" see:"owner"`
	VolumeName string `json:"volume_name" see:"owner"`
	ProjectID  string `json:"project_id" see:"owner" owner:"project"`
	Server     string `json:"server" see:"owner"` // UUID of the instance; may be empty
	Host       string `json:"host" see:"all"`     // host that runs the server
	Mountpoint string `json:"mountpoint" see:"owner"`
	Site       string `json:"site" see:"all"`        // where the server's connection leads; empty without a connection
	VolumeSite string `json:"volume_site" see:"all"` // where the volume is
	Stale      bool   `json:"stale" see:"all"`       // the volume has moved since the server connected

	// Connection is how to reach the volume now, in Cinder's form. It may hold secrets. Only
	// [Client.Connection] sets it.
	Connection json.RawMessage `json:"connection_info,omitempty" schema:"-"`
	Error      string          `json:"error,omitempty" schema:"-"` // why the command line has no Connection
}

// AttachmentPage is a page of attachments, newest first.
type AttachmentPage struct {
	Attachments []Attachment `json:"attachments" see:"all"`
	Next        string       `json:"next" see:"all"` // marker of the next page; empty on the last one
}

// Attachments yields the attachments of all projects, newest first. An error is the last
// value that it yields.
func (c *Client) Attachments(ctx context.Context) iter.Seq2[Attachment, error] {
	return c.attachments(ctx, "")
}

// StaleAttachments yields the attachments whose server must connect again, like Attachments.
func (c *Client) StaleAttachments(ctx context.Context) iter.Seq2[Attachment, error] {
	return c.attachments(ctx, "true")
}

func (c *Client) attachments(ctx context.Context, stale string) iter.Seq2[Attachment, error] {
	return pages(func(marker string) ([]Attachment, string, error) {
		query := given("stale", stale, "marker", marker)
		page, err := ask[AttachmentPage](ctx, c, request{method: http.MethodGet, path: "/v1/attachments", query: query})
		return page.Attachments, page.Next, err
	})
}

// Connection returns how the server of an attachment reaches the volume at its current site.
func (c *Client) Connection(ctx context.Context, attachment string) (json.RawMessage, error) {
	answer, err := askField[struct {
		Info json.RawMessage `json:"connection_info"`
	}](ctx, c, "attachment", request{method: http.MethodGet, path: "/v3/attachments/" + url.PathEscape(attachment)})
	return answer.Info, err
}
