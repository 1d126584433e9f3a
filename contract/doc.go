// Package contract holds vectors.json, the known answers of docs/reference/contract.md for
// implementations in any language. Its tests derive the file from the Go code and
// a real Redis; `make vectors` writes it again.
package contract
