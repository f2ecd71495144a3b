// dtd_reach - a node's endpoints as its own process reaches them.

#ifndef DTD_REACH_H
#define DTD_REACH_H

enum { DTD_REACH_BYTES = 256 };

// Copy an endpoint that the node listens on; where that is every address of the machine, it is
// 127.0.0.1.
void dtd_reach (const char *listens, char endpoint[DTD_REACH_BYTES]);

#endif // DTD_REACH_H
