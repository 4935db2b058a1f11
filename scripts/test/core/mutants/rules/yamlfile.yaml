- name: second-document-read
  guarantee: security
  rule: a file of tokens or policies with a second document is refused
  new: 'case end != nil && len(content) == 0:'
  tests: [./api/text/yamlfile TestRefusalsNameTheCause]

- name: name-read-as-a-number
  guarantee: trust
  rule: a name that looks like a number stays as it was typed
  new: 'return node, nil'
  tests: [./api/text/yamlfile TestTextStaysAsItWasTyped]
