/* Takes a usual IDR picture of H.264 out of stored packets; see key_frame.py.
 *
 * `AccessUnitReader` is the reference, and reads all that is refused here.
 * tests/property/analysis/test_key_frame.py compares the two.
 */
#include "../core/compiled.h"

enum { FRAME_HEADER = 4, RTP_HEADER = 12, PLAIN_RTP = 0x80, MARKER = 0x80, LENGTH_FIELD = 4 };
enum { IDR = 5, SEI = 6, SPS = 7, PPS = 8, DELIMITER = 9, STAP_A = 24, FU_A = 28 };
enum { FIRST_FRAGMENT = 0x80, LAST_FRAGMENT = 0x40 };
/* These keep a picture below the depacketizer's limit, which counts 64 bytes for each part. */
enum { MAX_BYTES = 3 << 20, MAX_PARTS = 16384, MAX_SETS = 8 };

typedef struct {
    int channel, payload_type;
    uint32_t timestamp, ssrc;
    uint16_t next_sequence;
    int packet_count, part_count, set_count;
    bool in_fragment, has_picture, is_complete;
    uint8_t *sample; /* each NAL unit after its length */
    size_t size, capacity, nal_at;
    struct {
        size_t at, size;
    } sets[MAX_SETS];
} KeyFrame;

static uint16_t read_16(const uint8_t *at) { return (uint16_t)(at[0] << 8 | at[1]); }
static uint32_t read_32(const uint8_t *at) { return (uint32_t)read_16(at) << 16 | read_16(at + 2); }

static bool has_start_code(const uint8_t *nal, size_t size) {
    const uint8_t *end = nal + size;
    for (const uint8_t *at = nal; (at = memchr(at, 1, (size_t)(end - at))); at++)
        if (at - nal >= 2 && (at[-1] | at[-2]) == 0) return true;
    return false;
}

/* This and the following functions return false for an unusual picture. */
static bool append(KeyFrame *frame, const uint8_t *part, size_t size) {
    if (size > frame->capacity - frame->size || ++frame->part_count > MAX_PARTS) return false;
    memcpy(frame->sample + frame->size, part, size);
    frame->size += size;
    return true;
}

static bool begin_nal(KeyFrame *frame, uint8_t header) {
    const uint8_t start[LENGTH_FIELD + 1] = {[LENGTH_FIELD] = header};
    frame->nal_at = frame->size + LENGTH_FIELD;
    return append(frame, start, sizeof start);
}

static bool end_nal(KeyFrame *frame) {
    uint8_t *nal = frame->sample + frame->nal_at;
    size_t size = frame->size - frame->nal_at;
    for (int i = 0; i < LENGTH_FIELD; i++) nal[-1 - i] = (uint8_t)(size >> 8 * i);
    if (size < 2 || has_start_code(nal, size)) return false;
    int kind = nal[0] & 31;
    if (kind == IDR) {
        bool has_start = frame->has_picture || nal[1] & 0x80; /* first_mb_in_slice is 0 */
        frame->has_picture = true;
        return has_start;
    }
    if (kind == SPS || kind == PPS) {
        if (frame->set_count == MAX_SETS) return false;
        frame->sets[frame->set_count].at = frame->nal_at;
        frame->sets[frame->set_count++].size = size;
    }
    return !frame->has_picture && kind >= SEI && kind <= DELIMITER;
}

static bool add_nal(KeyFrame *frame, const uint8_t *nal, size_t size) {
    return size > 0 && begin_nal(frame, nal[0]) && append(frame, nal + 1, size - 1) &&
           end_nal(frame);
}

/* RFC 6184 section 5.7.1. */
static bool add_aggregate(KeyFrame *frame, const uint8_t *payload, size_t size) {
    for (size_t at = 1, length; at < size; at += 2 + length) {
        if (size - at < 2 || (length = read_16(payload + at)) > size - at - 2) return false;
        if (!add_nal(frame, payload + at + 2, length)) return false;
    }
    return true;
}

/* RFC 6184 section 5.8. */
static bool add_fragment(KeyFrame *frame, const uint8_t *payload, size_t size) {
    bool is_first = payload[1] & FIRST_FRAGMENT;
    if (is_first == frame->in_fragment) return false;
    if (is_first && !begin_nal(frame, (payload[0] & 0xE0) | (payload[1] & 31))) return false;
    frame->in_fragment = !(payload[1] & LAST_FRAGMENT);
    return append(frame, payload + 2, size - 2) && (frame->in_fragment || end_nal(frame));
}

static bool is_next_packet(KeyFrame *frame, const uint8_t *packet, size_t size) {
    if (size < RTP_HEADER + 2 || packet[0] != PLAIN_RTP) return false;
    if (frame->packet_count++ == 0) {
        frame->next_sequence = read_16(packet + 2);
        frame->ssrc = read_32(packet + 8);
    }
    return (packet[1] & ~MARKER) == frame->payload_type && read_32(packet + 8) == frame->ssrc &&
           read_16(packet + 2) == frame->next_sequence++;
}

static bool add_packet(KeyFrame *frame, const uint8_t *packet, size_t size) {
    const uint8_t *payload = packet + RTP_HEADER;
    int kind = payload[0] & 31;
    if (read_32(packet + 4) != frame->timestamp || (frame->in_fragment && kind != FU_A))
        return false;
    if (!(kind == FU_A ? add_fragment : kind == STAP_A ? add_aggregate : add_nal)(
            frame, payload, size - RTP_HEADER))
        return false;
    frame->is_complete = packet[1] & MARKER && frame->has_picture;
    return !(packet[1] & MARKER && frame->in_fragment);
}

static bool add_packets(KeyFrame *frame, const uint8_t *data, size_t size) {
    for (size_t at = 0, length; at < size; at += FRAME_HEADER + length) {
        if (size - at < FRAME_HEADER || data[at] != '$') return false;
        if ((length = read_16(data + at + 2)) > size - at - FRAME_HEADER) return false;
        if (data[at + 1] != frame->channel) continue;
        const uint8_t *packet = data + at + FRAME_HEADER;
        if (!is_next_packet(frame, packet, length)) return false;
        /* Some cameras set the marker after each slice, so the next packet must confirm it. */
        if (frame->is_complete) return read_32(packet + 4) != frame->timestamp;
        if (!add_packet(frame, packet, length)) return false;
    }
    return true;
}

/* The payloads must be bytes, and the picture must end in the last one. */
static bool add_payloads(KeyFrame *frame, PyObject *payloads, Py_ssize_t offset) {
    for (Py_ssize_t i = 0; i < PyList_Size(payloads); i++, offset = 0) {
        PyObject *payload = PyList_GetItem(payloads, i);
        const uint8_t *data = (const uint8_t *)PyBytes_AsString(payload);
        Py_ssize_t size = PyBytes_Size(payload);
        if (frame->is_complete || offset < 0 || offset > size ||
            !add_packets(frame, data + offset, (size_t)(size - offset)) || !frame->packet_count)
            return false;
    }
    return frame->is_complete;
}

static PyObject *to_python(const KeyFrame *frame) {
    const char *sample = (const char *)frame->sample;
    PyObject *sets = PyTuple_New(frame->set_count);
    for (int i = 0; sets && i < frame->set_count; i++) {
        PyObject *nal = PyBytes_FromStringAndSize(sample + frame->sets[i].at,
                                                  (Py_ssize_t)frame->sets[i].size);
        if (!nal || PyTuple_SetItem(sets, i, nal) < 0) Py_CLEAR(sets);
    }
    return sets ? Py_BuildValue("y#N", sample, (Py_ssize_t)frame->size, sets) : NULL;
}

static PyObject *read_key_frame(PyObject *Py_UNUSED(module), PyObject *arguments) {
    KeyFrame frame = {0};
    PyObject *payloads;
    Py_ssize_t offset;
    if (!PyArg_ParseTuple(arguments, "O!niiI", &PyList_Type, &payloads, &offset, &frame.channel,
                          &frame.payload_type, &frame.timestamp))
        return NULL;
    for (Py_ssize_t i = 0; i < PyList_Size(payloads); i++) {
        if (!PyBytes_Check(PyList_GetItem(payloads, i))) Py_RETURN_NONE;
        frame.capacity += (size_t)PyBytes_Size(PyList_GetItem(payloads, i));
    }
    if (frame.capacity > MAX_BYTES) frame.capacity = MAX_BYTES;
    if (!(frame.sample = PyMem_Malloc(frame.capacity))) return PyErr_NoMemory();
    bool is_usual = add_payloads(&frame, payloads, offset);
    PyObject *result = is_usual ? to_python(&frame) : Py_NewRef(Py_None);
    PyMem_Free(frame.sample);
    return result;
}

static PyMethodDef functions[] = {{"read_key_frame", read_key_frame, METH_VARARGS, NULL}, {0}};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_key_frame", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__key_frame(void) { return new_module(&definition); }
