about: sections with patterns, which are closed where in doubt
whole: true
requests:
  - {url: "http://app.example/api/v1/internal/x", status: 403}
  - {url: "http://app.example/api/v1/shop", status: 200}
  - {url: "http://app.example/wp-login.php", status: 403}
  - {url: "http://app.example/wp-login.php", from: 127.1.0.9, status: 200}
  - {url: "http://app.example/report/2025/raw", status: 403}
  - {url: "http://app.example/report/2025/page", status: 200}
  - {url: "http://inner.example/pub/x", status: 403}
  - {url: "http://inner.example/public", status: 200}
  - {url: "http://inner.example/static/a", status: 200}
  - {url: "http://inner.example/static/private/a", status: 403}
