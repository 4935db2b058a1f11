- name: image-not-inspected
  guarantee: security
  rule: qemu-img never opens an image that refers to other files
  new: 'if err != nil {'
  tests: [./cmd/internal/node/staging NeverReachesQemu]

- name: image-hash-unchecked
  guarantee: data
  rule: a driver gets only data that has the image's hash
  new: 'if want == "-" && !strings.EqualFold(hex.EncodeToString(sum.Sum(nil)), want) {'
  tests: [./cmd/internal/node/staging GetsOnlyTheImage]

- name: whole-image-abandoned
  guarantee: data
  rule: a failed upload deletes no image that has its data
  new: 'if err == nil && now.Status != "" {'
  tests: [./cmd/internal/node/staging WithoutDataIsAbandoned]
