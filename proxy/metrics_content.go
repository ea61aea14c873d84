package proxy

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/proxy/internal/cache"
	"github.com/quorate/quorate/proxy/internal/compress"
)

// The metrics of static files, missing files, compression and the cache.
var (
	descFileResponses      = newDesc("file_responses_total", "Responses of rules that serve static files.", "code")
	descUnusableRoots      = newDesc("file_roots_unusable", "Roots of rules that are missing or not allowed on this replica, up to 10.")
	descFileSearches       = newDesc("file_searches_total", "Searches among other workers for a script, style sheet, font or image that one worker lacked.", "result")
	descCompressed         = newDesc("compression_responses_total", "Responses that the replica compressed.", "encoding")
	descCompressionSkipped = newDesc("compression_skipped_total", "Responses sent uncompressed because of a limit on memory, CPU time or delay, or because their path has many different bodies.")
	descCompressionReused  = newDesc("compression_reused_total", "Responses whose body had been compressed before.")
	descCacheRequests      = newDesc("cache_requests_total", "Requests for which a rule enables the cache, by what the cache has done, and why.", "result", "reason")
	descCacheMemory        = newDesc("cache_memory_bytes", "Memory that counts against traffic.cache.memory.")
	descCompressionInput   = newDesc("compression_input_bytes_total", "Body bytes before compression.")
	descCompressionOutput  = newDesc("compression_output_bytes_total", "Body bytes after compression.")
)

func (p *Proxy) collectContentMetrics(ch chan<- prometheus.Metric) {
	counts := p.stats.counts
	for class := 2; class < len(codes); class++ {
		ch <- counts.Metric(countFileClass+class, descFileResponses, prometheus.CounterValue, codes[class])
	}
	ch <- counts.Metric(countFilesLent, descFileSearches, prometheus.CounterValue, "found")
	ch <- counts.Metric(countFilesNotFound, descFileSearches, prometheus.CounterValue, "not_found")
	ch <- prometheus.MustNewConstMetric(descUnusableRoots, prometheus.GaugeValue, float64(len(p.UnusableRoots())))
	ch <- prometheus.MustNewConstMetric(descCacheMemory, prometheus.GaugeValue, float64(p.store.Used()))
	send := func(d *prometheus.Desc, n *atomic.Int64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n.Load()), labels...)
	}
	p.cache.Counts(func(result cache.Result, reason cache.Reason, n int64) {
		ch <- prometheus.MustNewConstMetric(descCacheRequests, prometheus.CounterValue, float64(n), result.String(), reason.String())
	})
	c := &p.compressor.Counts
	for _, coding := range []compress.Coding{compress.Gzip, compress.Zstd, compress.Brotli} {
		send(descCompressed, &c.Responses[coding], coding.String())
	}
	send(descCompressionReused, &c.Reused)
	send(descCompressionSkipped, &c.Skipped)
	send(descCompressionInput, &c.Input)
	send(descCompressionOutput, &c.Output)
}
