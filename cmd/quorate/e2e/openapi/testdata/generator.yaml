content_type_overrides:
  application/gzip: application/octet-stream
  application/yaml: application/octet-stream
