package config_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestPeriodsBeginWhereCindersDo(t *testing.T) {
	t.Parallel()
	at := time.Date(2028, 1, 1, 7, 30, 0, 0, time.FixedZone("east", 2*3600))
	for text, want := range map[string]string{
		"hour":     "2028-01-01 05:00:00 2028-01-01 06:00:00",
		"hour@30":  "2028-01-01 05:30:00 2028-01-01 06:30:00",
		"hour@31":  "2028-01-01 04:31:00 2028-01-01 05:31:00",
		"day":      "2028-01-01 00:00:00 2028-01-02 00:00:00",
		"day@6":    "2027-12-31 06:00:00 2028-01-01 06:00:00",
		"month":    "2028-01-01 00:00:00 2028-02-01 00:00:00",
		"month@28": "2027-12-28 00:00:00 2028-01-28 00:00:00",
		"year":     "2028-01-01 00:00:00 2029-01-01 00:00:00",
		"year@4":   "2027-04-01 00:00:00 2028-04-01 00:00:00",
	} {
		p, ok := config.ParsePeriod(text)
		begin, end := p.Around(at)
		if got := begin.Format(time.DateTime) + " " + end.Format(time.DateTime); !ok || got != want {
			t.Errorf("%s: %s, %v; want %s", text, got, ok, want)
		}
	}
}

func TestMistakesInNotificationsAreNamedWithoutThePassword(t *testing.T) {
	t.Parallel()
	const local = `brokers: ["127.0.0.1:5672"], password_file: /p, `
	for keys, want := range map[string]string{
		local + "quorum: true":                                     "",
		`brokers: ["mq:5671"], password_file: /p, tls: true`:       "",
		"discard: true, audit_period: none":                        "",
		`brokers: ["mq:5672"], password_file: /p`:                  "insecure: true",
		`brokers: ["rabbit://u:hunter2@mq:5672/"]`:                 "brokers[0]",
		`brokers: ["hunter2@mq:5672"]`:                             "brokers[0]",
		`brokers: ["127.0.0.1:5672"], password_file: hunter2`:      "password_file",
		local + "audit_period: week":                               "audit_period",
		local + "audit_period: month@31":                           "audit_period",
		local + "topics: []":                                       "topics",
		local + "topics: [a, a]":                                   "topics[1]",
		local + "ca: /ca":                                          "tls: true",
		local + "tls: true, cert: /c":                              "notifications.key",
		local + "discard: true":                                    "discard",
		local + "exchange: amq.topic":                              "exchange",
		local + "quorum: true, auto_delete: true":                  "auto_delete",
		local + "queue_arguments: {x-delivery-limit: 3}, tls: yes": "true or false",
	} {
		_, err := config.Parse("n.yaml", []byte("node: a\ndeployment: d\ndata_dir: /d\nbootstrap_expect: 1\nnotifications: {"+keys+"}\n"))
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%s: %v; want %q", keys, err, want)
		}
	}
}
