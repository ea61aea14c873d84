//go:build linux

package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// pathCached, followed by one of cachedSizes, is a public HTML page that the proxies cache.
const pathCached = contextReal + "/cached/"

// cachedSizes are in KiB.
var cachedSizes = []int{1, 50, 300}

// maxCacheMisses is how often a worker sends a cached page before it reports that the proxies do not cache it.
const maxCacheMisses = 1000

// maxHitCost is the goal for the CPU time of a hit, as a ratio to the best peer.
const maxHitCost = 1.5

func (j *Job) isCached() bool { return strings.HasPrefix(j.Path, pathCached) }

// cachedPage returns the body for a path that begins with pathCached.
func cachedPage(path string) []byte {
	size, _ := strconv.Atoi(strings.TrimPrefix(path, pathCached))
	return htmlPage(size << 10)
}

// cacheScenarios returns a scenario for each size, protocol and coding. A complete run has only those with 50 KB.
func cacheScenarios() (list []*scenario) {
	for _, size := range cachedSizes {
		plain := scenario{name: fmt.Sprintf("cache-%dk", size), title: fmt.Sprintf("Cache hit, %d KB", size), optional: size != 50,
			job: Job{Kind: "http", Method: "GET", Path: pathCached + strconv.Itoa(size), Clients: 64}}
		h2 := plain
		h2.name = "h2-" + plain.name
		h2.title += ", HTTP/2"
		h2.job.Kind, h2.job.Clients, h2.job.Streams = "h2", 16, 4
		for _, sc := range []scenario{plain, h2} {
			compressed := sc
			compressed.name += "-gzip"
			compressed.title += ", gzip"
			compressed.job.Gzip = true
			list = append(list, &sc, &compressed)
		}
	}
	return list
}

func init() {
	for _, sc := range cacheScenarios() {
		goals[sc.name] = []goal{{cpu, bestPeer, maxHitCost}}
	}
}

func (s *workerServer) addCachedPages() {
	for _, size := range cachedSizes {
		path := pathCached + strconv.Itoa(size)
		s.resources[path] = s.buildResponse("text/html;charset=UTF-8", cachedPage(path), "Cache-Control", "public, max-age=2000000000")
	}
}

// noteCacheMiss fails the scenario if its requests keep reaching the worker.
func (s *workerServer) noteCacheMiss() {
	if s.cacheMisses.Add(1) == maxCacheMisses {
		fmt.Fprintf(os.Stderr, "%s: a proxy does not cache %s\n", s.name, pathCached)
	}
}
