/* Reduces a plane of brightness to a few cells; see grey.py, which has the reference. */
#include "../../core/compiled.h"

enum { MAX_SIZE = 1 << 15, RUN = 16, MAX_ROWS = UINT16_MAX / UINT8_MAX };

/* Positions count in 1 / cells of a pixel. So a pixel is `cells` long, and a cell `pixels`. */
static int overlap(int pixel, int cell, int pixels, int cells) {
    int start = pixel * cells > cell * pixels ? pixel * cells : cell * pixels;
    int end = (pixel + 1) * cells < (cell + 1) * pixels ? (pixel + 1) * cells : (cell + 1) * pixels;
    return end - start;
}

/* Adds rows with the same weight. Their plain sum fits 16 bits, so a vector holds twice as many.
 * If it is inlined, GCC multiplies in 32 bits, which is slow without SSE4. */
static __attribute__((noinline)) void add_rows(uint32_t *restrict sums, const Py_buffer *luma,
                                               int first, int count, uint16_t weight) {
    Py_ssize_t stride = luma->strides[0], columns = luma->shape[1], at = 0;
    const uint8_t *restrict start = (const uint8_t *)luma->buf + first * stride;
    for (; at + RUN <= columns; at += RUN) { /* compilers use vectors for a fixed length */
        uint16_t plain[RUN] = {0};
        for (int row = 0; row < count; row++)
            for (int i = 0; i < RUN; i++) plain[i] += (start + row * stride + at)[i];
        for (int i = 0; i < RUN; i++) (sums + at)[i] += (uint32_t)weight * plain[i];
    }
    for (; at < columns; at++)
        for (int row = 0; row < count; row++)
            sums[at] += (uint32_t)weight * start[row * stride + at];
}

/* The sum of each column within row `y` of the cells. */
static void sum_columns(uint32_t *sums, const Py_buffer *luma, int y, int height) {
    int rows = (int)luma->shape[0], end = (y + 1) * rows;
    memset(sums, 0, luma->shape[1] * sizeof *sums);
    for (int row = y * rows / height, count; row * height < end; row += count) {
        int weight = overlap(row, y, rows, height);
        count = weight == height ? end / height - row : 1;
        count = count < MAX_ROWS ? count : MAX_ROWS;
        add_rows(sums, luma, row, count, (uint16_t)weight);
    }
}

/* Memory for `reduce`. */
typedef struct {
    uint64_t *before; /* by column: the sum of all columns left of it */
    uint32_t *sums;   /* by column */
    int *last;        /* by cell: its last column */
} Scratch;

static void reduce(const Py_buffer *luma, int width, int height, bool full_range, Scratch scratch,
                   uint8_t *grey) {
    int rows = (int)luma->shape[0], columns = (int)luma->shape[1];
    double black = full_range ? 0 : 16, gain = full_range ? 1 : 255.0 / 219;
    for (int x = 0; x < width; x++) scratch.last[x] = ((x + 1) * columns - 1) / width;
    for (int y = 0; y < height; y++) {
        sum_columns(scratch.sums, luma, y, height);
        uint64_t total = 0, start = 0;
        for (int at = 0; at < columns; total += scratch.sums[at++]) scratch.before[at] = total;
        for (int x = 0; x < width; x++) {
            int at = scratch.last[x], inside = (x + 1) * columns - at * width;
            uint64_t end = scratch.before[at] * width + (uint64_t)scratch.sums[at] * inside;
            int64_t sum = (int64_t)(end - start);
            start = end;
            double level = ((double)sum / (rows * columns) - black) * gain + 0.5;
            *grey++ = level < 0 ? 0 : level > 255 ? 255 : (uint8_t)level;
        }
    }
}

static bool is_size(Py_ssize_t size) { return size > 0 && size < MAX_SIZE; }

static PyObject *reduce_plane(const Py_buffer *luma, int width, int height, bool full_range) {
    if (luma->ndim != 2 || luma->itemsize != 1 || luma->strides[1] != 1 || !is_size(width) ||
        !is_size(height) || !is_size(luma->shape[0]) || !is_size(luma->shape[1]))
        return PyErr_Format(PyExc_ValueError, "an argument of reduce_luma is out of range");
    Py_ssize_t columns = luma->shape[1];
    Scratch scratch = {PyMem_New(uint64_t, columns), PyMem_New(uint32_t, columns),
                       PyMem_New(int, width)};
    bool has_memory = scratch.before && scratch.sums && scratch.last;
    PyObject *grey =
        has_memory ? PyByteArray_FromStringAndSize(NULL, width * height) : PyErr_NoMemory();
    if (grey)
        reduce(luma, width, height, full_range, scratch, (uint8_t *)PyByteArray_AsString(grey));
    PyMem_Free(scratch.before);
    PyMem_Free(scratch.sums);
    PyMem_Free(scratch.last);
    return grey;
}

static PyObject *reduce_luma(PyObject *Py_UNUSED(module), PyObject *arguments) {
    PyObject *array;
    int width, height, full_range;
    Py_buffer luma;
    if (!PyArg_ParseTuple(arguments, "Oiip", &array, &width, &height, &full_range) ||
        PyObject_GetBuffer(array, &luma, PyBUF_STRIDES) < 0)
        return NULL;
    PyObject *grey = reduce_plane(&luma, width, height, full_range);
    PyBuffer_Release(&luma);
    return grey;
}

static PyMethodDef functions[] = {{"reduce_luma", reduce_luma, METH_VARARGS, NULL}, {0}};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_grey", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__grey(void) { return new_module(&definition); }
