- name: negated-fence-counts
  guarantee: G18
  rule: a host counts as off only if its line begins with the word fenced
  new: 'if strings.HasSuffix(strings.ToLower(strings.TrimSpace(key)), "fenced") && len(o.line) < maxLine {'
  tests: [./cmd/internal/node/program NearlyFenced]

- name: remark-counts-as-fenced-host
  guarantee: G18
  rule: a host with a remark after its name does not count as off
  new: 'if !alike && false || len(hosts[i]) > maxHost || !hostName.MatchString(hosts[i]) {'
  tests: [./cmd/internal/node/program NearlyFenced]
