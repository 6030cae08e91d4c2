/* The products of a vector with many vectors of two bits for each number.
 *
 * `multiply_codes` in coded_vectors.py is the reference. Change both together:
 * tests/property/events/visual_search/test_coded_vectors.py compares them.
 */
#include "../../../core/compiled.h"

enum { PLANES = 8, LANES = 8 };
typedef uint16_t Lanes __attribute__((vector_size(2 * LANES), aligned(1), may_alias));

/* The sum of each lane fits into 16 bits with a sign; the weights are chosen so. */
static int32_t product_of(const Lanes *codes, const Lanes *weights, Py_ssize_t groups) {
    Lanes sums = {0};
    for (Py_ssize_t group = 0; group < groups; group++) {
#pragma GCC unroll 8
        for (int plane = 0; plane < PLANES; plane++)
            sums += (codes[group] >> 2 * plane & 3) * weights[plane * groups + group];
    }
    int32_t product = 0;
    for (int lane = 0; lane < LANES; lane++) product += (int16_t)sums[lane];
    return product;
}

static PyObject *multiply_codes(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const char *codes, *weights, *rows;
    Py_ssize_t codes_size, weights_size, rows_size;
    if (!PyArg_ParseTuple(arguments, "y#y#y#", &codes, &codes_size, &weights, &weights_size, &rows,
                          &rows_size))
        return NULL;
    Py_ssize_t groups = weights_size / sizeof(Lanes[PLANES]), count = rows_size / sizeof(uint32_t);
    if (!groups || weights_size % sizeof(Lanes[PLANES]))
        return PyErr_Format(PyExc_ValueError, "the weights have a wrong size");
    PyObject *result = PyBytes_FromStringAndSize(NULL, count * sizeof(int32_t));
    if (!result) return NULL;
    char *products = PyBytes_AsString(result);
    size_t stored = codes_size / sizeof(Lanes) / groups;
    Py_ssize_t done = 0;
    Py_BEGIN_ALLOW_THREADS
    for (uint32_t row; done < count; done++) {
        memcpy(&row, rows + done * sizeof row, sizeof row);
        if (row >= stored) break;
        int32_t product =
            product_of((const Lanes *)codes + row * groups, (const Lanes *)weights, groups);
        memcpy(products + done * sizeof product, &product, sizeof product);
    }
    Py_END_ALLOW_THREADS
    if (done == count) return result;
    Py_DECREF(result);
    return PyErr_Format(PyExc_IndexError, "a row is beyond the codes");
}

static PyMethodDef functions[] = {{"multiply_codes", multiply_codes, METH_VARARGS, NULL}, {0}};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_code_products", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__code_products(void) { return new_module(&definition); }
