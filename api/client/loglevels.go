package client

import (
	"context"
	"net/http"
)

// LogLevel is the log level of a service or of a node's API.
type LogLevel struct {
	Host   string            `json:"host"`
	Binary string            `json:"binary"`
	Levels map[string]string `json:"levels"` // by logger name
}

// LogLevels returns the log levels of a server: a service, a cluster or a node. An empty
// server selects all services and the answering node's API. Nodes that do not answer are
// missing from the result.
func (c *Client) LogLevels(ctx context.Context, server string) ([]LogLevel, error) {
	return askField[[]LogLevel](ctx, c, "log_levels", request{method: http.MethodPut, path: "/v3/os-services/get-log", body: map[string]string{"server": server}})
}

// SetLogLevel sets the level of the logs that [Client.LogLevels] returns for a server.
// The level is DEBUG, INFO, WARNING or ERROR.
func (c *Client) SetLogLevel(ctx context.Context, level, server string) error {
	return c.put(ctx, "/v3/os-services/set-log", map[string]string{"level": level, "server": server})
}
