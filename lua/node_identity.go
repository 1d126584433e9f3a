package lua

// NodeIdentitySource is the script that tells whether a node has restarted or been replaced. It reads no key, so it is run without a [Batch].
var NodeIdentitySource = load("node_identity").source
