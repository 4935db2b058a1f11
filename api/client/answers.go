package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"slices"
)

// ask sends a request and returns the record in the answer.
func ask[T any](ctx context.Context, c *Client, r request) (T, error) {
	var record T
	err := c.do(ctx, r, &record)
	return record, err
}

// fields is an answer that has its record, or its records, in a field.
type fields map[string]json.RawMessage

// askField sends a request and returns one field of the answer. A missing field is zero.
func askField[T any](ctx context.Context, c *Client, name string, r request) (T, error) {
	answer, err := ask[fields](ctx, c, r)
	if err != nil {
		var none T
		return none, err
	}
	return field[T](answer, name)
}

func field[T any](answer fields, name string) (T, error) {
	var value T
	if len(answer[name]) == 0 {
		return value, nil
	}
	err := decode(answer[name], &value)
	return value, err
}

// pageSize is the number of records per request for one of Cinder's lists.
const pageSize = "500"

// link is an entry of Cinder's list links, which announce a next page.
type link struct {
	Rel string `json:"rel"`
}

func (l link) next() bool { return l.Rel == "next" }

// cinderList yields all records of one of Cinder's lists. Links is the field that announces
// the next page, which begins after the ID of the last record.
// Filters are pairs of name and value, as for [given].
func cinderList[T any](ctx context.Context, c *Client, path, noun, links string, id func(T) string, filters ...string) iter.Seq2[T, error] {
	return pages(func(marker string) (page []T, next string, err error) {
		query := given(append([]string{"limit", pageSize, "marker", marker}, filters...)...)
		answer, err := ask[fields](ctx, c, request{method: http.MethodGet, path: path, query: query})
		if err != nil {
			return nil, "", err
		}
		if page, err = field[[]T](answer, noun); err != nil {
			return nil, "", err
		}
		more, err := field[[]link](answer, links)
		if len(page) > 0 && slices.ContainsFunc(more, link.next) {
			next = id(page[len(page)-1])
		}
		return page, next, err
	})
}

// given makes a query of pairs of name and value. It leaves out empty values.
func given(pairs ...string) url.Values {
	query := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			query.Set(pair[0], pair[1])
		}
	}
	return query
}
