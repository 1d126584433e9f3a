// Package released holds the tests that keep programs working across releases.
//
// The files in testdata list what was released: commands and flags, settings, routes, JSON fields,
// metrics, alerts, SQL functions, constants, the checksums of migrations, and the names that are stored or sent.
// A list may grow, but never shrink. Package api must compile. It uses every exported Go name, including promoted
// fields and methods and the members of the internal types that they expose, and each comparable type as the key of a map.
// java.txt has each version of the Java library with its checksum, so that a changed library needs a new version.
// At a release, add what is new:
//
//	go test -tags slow ./internal/tests/released -run NothingIsLost -record ../../..
//
// The list of names, testdata/names.txt, is kept by hand.
//
// Names are not enough, so TestMatrixUpgrade runs a script of ordinary use against each release, upgrades,
// and runs it again. It builds the releases from their commits, so it needs a clone with its history:
//
//	go test -tags matrix ./internal/tests/released -run TestMatrixUpgrade
//
// With -upgrade-to COMMIT it upgrades to that commit in place of the working tree.
package released
