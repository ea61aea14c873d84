// Package sitenet simulates up to three sites, such as data centers, on one Linux host. It needs root.
//
// Each host is a network namespace, and each site is a bridge. The test's own namespace is the router
// between them, so the test reaches every host without a delay, also during a cut.
//
//	if !sitenet.IsInNamespaces() {
//		sitenet.RunInNamespaces(t)
//		return
//	}
//	n := sitenet.New(t, sitenet.RoundTrip, sitenet.DC1, sitenet.DC2, sitenet.DC3)
//	c := n.NewCluster([]sitenet.Site{sitenet.DC1, sitenet.DC2, sitenet.DC3}, n.ZonesSetting())
//	c.StartAll()
//	n.Isolate(sitenet.DC1)
//	n.Heal()
package sitenet
